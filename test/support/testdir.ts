// Creates a test's temporary directory, which is removed after the test's teardown.
//
// tap runs the teardown and the removal in the order in which a test first asks for them. With `t.testdir` alone, it
// removes the directory while a cluster still writes to it, and the removal fails by chance.

import type { Test } from 'tap'

export function testdir(t: Test, ...content: Parameters<Test['testdir']>): string {
  // Unlike `t.teardown`, this does not make the root test end as soon as it is idle.
  t.after(() => {})
  return t.testdir(...content)
}
