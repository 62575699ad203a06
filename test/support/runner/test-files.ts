// Finds the compiled test files, and says which command runs each. A file is named by its path below `dist/test`.

import { readFileSync } from 'node:fs'
import { posix } from 'node:path'
import { listRecursively } from '../host.js'

export const testRoot = new URL('../../', import.meta.url)

export const findTestFiles = (): string[] =>
  listRecursively(testRoot)
    .filter(name => name.endsWith('.test.js'))
    .sort()

export type Tier = 'quick' | 'slow' | 'long' | 'root'

/** Returns the words between a file's name and `.test`, such as `slow` and `long` in `kill.slow.long.test.js`. */
export function tiersOf(file: string): Tier[] {
  const words = posix.basename(file).split('.').slice(1, -2)
  return words.length === 0 ? ['quick'] : (words as Tier[])
}

export const isInTier = (file: string, tier: Tier): boolean => tiersOf(file).includes(tier)
export const hasOnlyLongTests = (file: string): boolean => tiersOf(file)[0] === 'long'
export const usesClusterHarness = (file: string): boolean => imports(file, 'e2e/cli-cluster-harness.js')

/** An import also counts if one of the file's helpers makes it. */
export function imports(file: string, helper: string): boolean {
  const reached = new Set([new URL(file, testRoot).href])
  for (const url of reached) for (const imported of directImportsOf(url)) reached.add(imported)
  return reached.has(new URL(helper, testRoot).href)
}

const importsByUrl = new Map<string, readonly string[]>()

/** Returns the URLs of the files below `test` that a compiled file imports. */
function directImportsOf(url: string): readonly string[] {
  const known = importsByUrl.get(url)
  if (known !== undefined) return known
  const statements = readFileSync(new URL(url), 'utf8').matchAll(/^import .*['"](\.[^'"]+\.js)['"]/gm)
  const urls = [...statements].map(([, path]) => new URL(path, url).href).filter(href => href.startsWith(testRoot.href))
  importsByUrl.set(url, urls)
  return urls
}
