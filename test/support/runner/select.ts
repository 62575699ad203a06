// Finds the test files that a path on the command line names.

import { posix } from 'node:path'

/**
 * `path` is relative to the checkout, to its `test` folder, or to a folder of that. It names a folder, a file with any
 * of its extensions, or else the start of some files' paths. A path below `lib` names the tests that mirror it.
 */
export function selectFiles(files: readonly string[], path: string): string[] {
  const name = posix
    .normalize(`${path.replaceAll('\\', '/')}/`)
    .replace(/^\.\/$|^(dist\/)?(test|lib)\//, '')
    .replace(/(\.[a-z]+)*\/$/, '')
  const startingWith = (prefix: string): string[] =>
    files.filter(file => file.startsWith(prefix) || file.slice(file.indexOf('/') + 1).startsWith(prefix))
  const exact = [...startingWith(`${name}.`), ...startingWith(`${name}/`)]
  return exact.length > 0 ? exact : startingWith(name)
}
