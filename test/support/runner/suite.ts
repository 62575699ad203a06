// Imports the test files that TEST_FILES lists into one process, each after the tests of the one before it. A file also
// runs on its own, without changes.

import { resolve } from 'node:path'
import t from 'tap'
import { collectTeardowns } from '../after-file.js'
import { cleanUpSuffix } from './suites.js'

const files: readonly string[] = JSON.parse(process.env.TEST_FILES ?? '[]')
const timeoutMs = t.options.timeout ?? 0
const teardowns = collectTeardowns()

async function runAll(list: (() => unknown)[]): Promise<void> {
  for (const teardown of list.splice(0)) await teardown()
}

for (const file of files) {
  // The timeout starts again, so it does not depend on the number of files.
  t.setTimeout(timeoutMs)
  // tap names the folder after the main script, which other processes run too.
  t.testdirName = resolve('.tap/fixtures', file.replace(/\W+/g, '-'))
  await import(`../../${file}`).catch(error => t.error(error))
  await t.test(file + cleanUpSuffix, () => runAll(teardowns.file))
}
await t.test(`the process${cleanUpSuffix}`, () => runAll(teardowns.lastFile))
