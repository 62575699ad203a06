// Tests when a test's temporary directory is removed.

import { existsSync } from 'node:fs'
import { setImmediate as nextTurn } from 'node:timers/promises'
import t from 'tap'
import { testdir } from './testdir.js'

t.test('the directory outlasts a teardown that is added after it, and is then removed', async t => {
  let directory: string
  let existedInTeardown: boolean
  await t.test('a test with a directory', async t => {
    directory = testdir(t, { file: '' })
    t.teardown(async () => {
      await nextTurn()
      existedInTeardown = existsSync(`${directory}/file`)
    })
  })
  t.equal(existedInTeardown, true)
  t.equal(existsSync(directory), false)
})
