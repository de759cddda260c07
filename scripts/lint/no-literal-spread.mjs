// Refuses `...{ a, b }` and `...[a, b]`. They only keep the formatter from giving each part its line.

const LITERAL_IN = {
  ObjectExpression: 'ObjectExpression',
  ArrayExpression: 'ArrayExpression',
  CallExpression: 'ArrayExpression',
  NewExpression: 'ArrayExpression',
};

/** @type {import('eslint').Rule.RuleModule} */
export const noLiteralSpread = {
  meta: { type: 'suggestion', fixable: 'code', schema: [], messages: { spread: 'Write its parts in its place.' } },
  create(context) {
    const source = context.sourceCode;
    return {
      SpreadElement(node) {
        const { argument, parent } = node;
        if (LITERAL_IN[parent.type] !== argument.type) return;
        const fix = (fixer) => fixer.replaceText(node, inside(source, argument));
        context.report({ node, messageId: 'spread', fix: meansTheSame(source, argument, parent) ? fix : undefined });
      },
    };
  },
};

/** With its comments, and without a last comma. */
function inside(source, literal) {
  const [start, end] = literal.range;
  const last = source.getLastToken(literal, 1);
  const first = source.text.slice(start + 1, last.value === ',' ? last.range[0] : last.range[1]).trimStart();
  // A comment to the end of the line keeps its line break.
  const rest = source.text.slice(last.range[1], end - 1);
  return rest.trim() === '' ? first : first + rest;
}

function meansTheSame(source, literal, parent) {
  const parts = literal.elements ?? literal.properties;
  if (parts.length === 0 || parts.includes(null)) return false;
  if (literal.type === 'ArrayExpression') return true;
  // A spread reads a getter once, and sets no prototype. A name that stands twice is an error for the compiler.
  if (parts.some(({ kind }) => kind === 'get' || kind === 'set')) return false;
  const names = namesIn(source, parent);
  return !names.includes('__proto__') && new Set(names).size === names.length;
}

function namesIn(source, object) {
  return object.properties.flatMap(({ key, argument }) => {
    if (key !== undefined) return [String(key.value ?? source.getText(key))];
    return argument.type === 'ObjectExpression' ? namesIn(source, argument) : [];
  });
}
