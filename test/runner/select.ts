// Finds the test files that a path on the command line names.

import { posix } from 'node:path'

/**
 * `path` is relative to the checkout, or to its `test` folder. It names a folder, a file with any of its extensions, or
 * else the start of some files' paths. A path below `lib` names the tests that mirror it.
 */
export function selectFiles(files: readonly string[], path: string): string[] {
  const name = posix
    .normalize(`${path.replaceAll('\\', '/')}/`)
    .replace(/^\.\/$|^(dist\/)?(test|lib)\//, '')
    .replace(/(\.[a-z]+)*\/$/, '')
  const exact = files.filter(file => file.startsWith(`${name}.`) || file.startsWith(`${name}/`))
  return exact.length > 0 ? exact : files.filter(file => file.startsWith(name))
}
