// Tests the control socket of a data directory whose path is too long for a socket.

import { existsSync, mkdirSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import t from 'tap'
import { controlSocketPath, serveControlInDataDir } from '../../../lib/io/control/node/index.js'
import { skipUnlessLinux } from '../../support/prerequisites.js'
import { testdir } from '../../support/testdir.js'

t.test('the temporary folder is removed even if the data directory was deleted', { skip: skipUnlessLinux }, async t => {
  const dataDir = join(testdir(t), 'long'.repeat(30))
  mkdirSync(dataDir)
  const close = await serveControlInDataDir(dataDir, async () => null)
  const folder = dirname(controlSocketPath(dataDir))
  rmSync(dataDir, { recursive: true })
  t.ok(existsSync(folder))
  await close()
  t.notOk(existsSync(folder))
})
