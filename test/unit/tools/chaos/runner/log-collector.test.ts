// Tests that the logs of containers outlive their pods.

import { renameSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { LogCollector } from '../../../../../lib/tools/chaos/runner/log-collector.js'
import { testdir } from '../../../../support/testdir.js'

t.test("a log is kept once, although a kubelet renames its pod's folder before it deletes it", async t => {
  const logs = { 'db_0_id.log': '{"atMs":0,"text":"hello","whole":true}\n' }
  const dataDir = testdir(t, { disks: { 'worker-1': { pods: { uid: { logs } } } } })
  const collector = new LogCollector(dataDir)
  await collector.read().next()
  renameSync(join(dataDir, 'disks/worker-1/pods/uid'), join(dataDir, 'disks/worker-1/pods/removed-1'))
  const kept = []
  for await (const log of collector.read()) kept.push(log)
  await collector.close()
  t.strictSame(kept, [{ podUid: 'uid', name: 'db-0', text: '1970-01-01T00:00:00.000Z hello\n' }])
})
