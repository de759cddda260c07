// bin/run.js gives a few variables a default, for the libraries of this process. A user's command must not see them:
// NODE_ENV=production changes what `npm install` does.
let defaulted: readonly string[] = [];

export function noteDefaulted(names: readonly string[]): void {
  defaulted = names;
}

/** The environment in which `seq` was started. */
export function givenEnvironment(): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !defaulted.includes(name)));
}

let descriptors: readonly number[] = [];

export function noteDescriptors(numbers: readonly number[]): void {
  descriptors = numbers;
}

/** The file descriptors above standard error with which `seq lock` was started. */
export function givenDescriptors(): readonly number[] {
  return descriptors;
}
