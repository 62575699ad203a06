// Runs the test files of some folders in one process, each as a subtest. Starting a process costs two seconds of CPU,
// which is more than most files need.
//
// A file also runs on its own, without changes. While it is being imported here, the tests that it adds to the root are
// redirected to its subtest.

import t from 'tap'
import { findTestFiles, ownProcessPrefixes } from '../test-files.js'

// The developer's options must not reach the Node processes that tests start.
delete process.env.NODE_OPTIONS

const root = new URL('../', import.meta.url)

export async function runSuite(prefixes: readonly string[], { without = [] }: { readonly without?: readonly string[] } = {}) {
  const { test, teardown } = t
  const suiteFiles = findTestFiles(prefixes, [...without, ...ownProcessPrefixes, 'suites/'])
  if (suiteFiles.length === 0) t.fail(`there should be tests in ${prefixes.join(', ')}`)
  for (const file of suiteFiles)
    await test(file, async subtest => {
      t.test = (...args) => subtest.test(...args)
      t.teardown = (...args) => subtest.teardown(...args)
      await import(new URL(file, root).href)
      Object.assign(t, { test, teardown })
    })
}
