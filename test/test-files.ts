// Finds the compiled test files.

import { listRecursively } from './host.js'

/** These files run in their own processes, because they start clusters, use all cores, or exit the process. */
export const ownProcessPrefixes = [
  'docs/',
  'e2e/',
  'mutation/',
  'tidy.test.js',
  'kubernetes/kubelet/node-on-threads.test.js',
  'containers/contract/'
]

const root = new URL('./', import.meta.url)
const names = listRecursively(root)
const files = names.filter(name => name.endsWith('.test.js')).sort()

/** Returns the test files whose path below `test` starts with one of `prefixes` and with none of `without`. */
export function findTestFiles(prefixes: readonly string[], without: readonly string[] = []): string[] {
  const isIn = (list: readonly string[]) => (file: string) => list.some(prefix => file.startsWith(prefix))
  return files.filter(isIn(prefixes)).filter(file => !isIn(without)(file))
}
