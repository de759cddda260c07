// Recognises what a template leaves in a token file when its variable is missing. Anybody can guess such text.

/** `$NAME`, `%NAME%` and `NAME=`. A password or base64 may have the same form, so the name decides. */
const VARIABLE = /^(?:\$([A-Za-z_]\w*)|%([A-Za-z_]\w*)%|([A-Z_][A-Z0-9_]*)=)$/;
const VARIABLE_NAME = /^(?:[A-Z][A-Z0-9]*(?:_[A-Z0-9]+)+|[A-Z]*TOKEN[A-Z0-9]*)$/;
const EXPANSION = /^(?:\$\{.*\}|\{\{.*\}\}|\$\([\w.-]+\)|undefined)$/;
const SUSPICIOUS = [
  /\$\{\w+\}|\$\(\w+\)|\{\{[\w.]+\}\}/,
  /^(?:\$[\w:]+|%\w+%|<[\w-]+>|\{\w+\}|@\w+@|__\w+__)$/,
  /^(?:[a-z]+(?:_[a-z]+)+=|change_?me|replace_?me)$/i,
];

export function isPlaceholder(token: string): boolean {
  const name = VARIABLE.exec(token)?.slice(1).find(Boolean);
  return EXPANSION.test(token) || (name !== undefined && VARIABLE_NAME.test(name));
}

/** It may also be a token that somebody chose. */
export function resemblesPlaceholder(token: string): boolean {
  return SUSPICIOUS.some((form) => form.test(token));
}
