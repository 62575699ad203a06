// Finds the test files that the command line names.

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

/** Deals the files out in turn, so that each shard gets some of every folder. An invalid shard gives undefined. */
export function selectShard<File>(files: readonly File[], shard: string): File[] | undefined {
  const [number, count] = /^(\d+)\/(\d+)$/.exec(shard)?.slice(1).map(Number) ?? []
  if (!(number >= 1 && number <= count)) return undefined
  return files.filter((_, index) => index % count === number - 1)
}
