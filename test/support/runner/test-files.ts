// Finds the compiled test files, and says which command runs each. A file is named by its path below `dist/test`.

import { readFileSync } from 'node:fs'
import { listRecursively } from '../host.js'

export const testRoot = new URL('../../', import.meta.url)

export const findTestFiles = (): string[] =>
  listRecursively(testRoot)
    .filter(name => name.endsWith('.test.js'))
    .sort()

export const isSlow = (file: string): boolean => file.endsWith('.slow.test.js')
export const hasOnlyLongTests = (file: string): boolean => file.endsWith('.long.test.js')
export const hasLongTests = (file: string): boolean => hasOnlyLongTests(file) || imports(file, 'support/long.js')
export const detectsRoot = (file: string): boolean => imports(file, 'support/root.js')
export const usesSharedCluster = (file: string): boolean => imports(file, 'e2e/shared-cluster.js')
export const usesClusterHarness = (file: string): boolean => imports(file, 'e2e/cli-cluster-harness.js')

/** An import also counts if one of the file's helpers makes it. */
function imports(file: string, helper: string): boolean {
  const reached = new Set([new URL(file, testRoot).href])
  for (const url of reached) for (const imported of directImportsOf(url)) reached.add(imported)
  return reached.has(new URL(helper, testRoot).href)
}

const importsByUrl = new Map<string, readonly string[]>()

/** Returns the URLs of the files below `test` that a compiled file imports. */
const directImportsOf = (url: string): readonly string[] => importsByUrl.getOrInsertComputed(url, readImports)

function readImports(url: string): string[] {
  const statements = readFileSync(new URL(url), 'utf8').matchAll(/^import .*['"](\.[^'"]+\.js)['"]/gm)
  const urls = statements.map(([, path]) => new URL(path, url).href)
  return urls.filter(href => href.startsWith(testRoot.href)).toArray()
}
