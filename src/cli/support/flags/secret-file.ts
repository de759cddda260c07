// A password, a token or a key is easily given in place of the name of its file.
import { existsSync } from 'node:fs';

const PATH = /^(?:~|\.{1,2})?\/[^\n+=]*$/;

/** The name if it is written as a path, or if the file exists. Otherwise it may be the secret, and `***` hides it. */
export function shownSecretFile(name: string): string {
  return name === '' || PATH.test(name) || existsSync(name) ? name : '***';
}
