// Runs the test files that TEST_FILES lists in one process, each as a subtest.
//
// A file also runs on its own, without changes. While it is being imported here, the tests and the timeout that it
// gives the root are redirected to its subtest.

import t from 'tap'

const files: readonly string[] = JSON.parse(process.env.TEST_FILES ?? '[]')
const { test, after, teardown, testdir, setTimeout } = t
const timeoutMs = t.options.timeout ?? 0
for (const file of files) {
  // The root's timeout starts again, so it does not depend on the number of files.
  t.setTimeout(timeoutMs)
  await test(file, async subtest => {
    t.test = (...args) => subtest.test(...args)
    t.after = (...args) => subtest.after(...args)
    t.teardown = (...args) => subtest.teardown(...args)
    t.testdir = (...args) => subtest.testdir(...args)
    t.setTimeout = (...args) => subtest.setTimeout(...args)
    await import(`../../${file}`)
    Object.assign(t, { test, after, teardown, testdir, setTimeout })
  })
}
