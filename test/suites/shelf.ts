// Shelf: runs the test files of some folders in one process, each as a test of its own. A process costs two seconds of a processor; most
// files need less.
//
// Each file also runs alone, and does not know the difference: while it is read, what it adds to the root is added to its own test.

import { readdirSync } from 'node:fs'
import t from 'tap'

delete process.env.NODE_OPTIONS // What `tap` loads into every Node that a test starts takes it longer than most have to do.

/** Files that have a process of their own: they start clusters, use all cores, or end their process. */
export const ownProcess = ['docs/', 'e2e/', 'mutation/', 'tidy.test.js', 'kubernetes/kubelet/real-host.test.js', 'containers/contract/']

const root = new URL('../', import.meta.url)
const names = readdirSync(root, { recursive: true, encoding: 'utf8' })
const files = names.filter(name => name.endsWith('.test.js')).sort()

/** Paths below `test`: all that begins with one of them, and with none of `without`. */
export function filesOf(beginnings: readonly string[], without: readonly string[] = []): string[] {
  const isIn = (list: readonly string[]) => (file: string) => list.some(beginning => file.startsWith(beginning))
  return files.filter(isIn(beginnings)).filter(file => !isIn(without)(file))
}

export async function shelf(beginnings: readonly string[], { without = [] }: { readonly without?: readonly string[] } = {}) {
  const { test, teardown } = t
  const own = filesOf(beginnings, [...without, ...ownProcess, 'suites/'])
  if (own.length === 0) t.fail(`no tests in ${beginnings.join(', ')}`)
  for (const file of own)
    await test(file, async subtest => {
      t.test = (...args) => subtest.test(...args)
      t.teardown = (...args) => subtest.teardown(...args)
      await import(new URL(file, root).href)
      Object.assign(t, { test, teardown })
    })
}
