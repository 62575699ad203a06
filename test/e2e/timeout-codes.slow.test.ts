// Tests that `explore` recognizes the errors that a real cluster produces when it is slow.

import t from 'tap'
import { callControl, controlSocketPath } from '../../lib/io/control/node/index.js'
import { waitTimeoutCode } from '../../lib/runtime/std/index.js'
import { isInternalFailure } from '../../lib/testing/explore/runner/internal-failures.js'
import { startCluster } from '../../lib/testing/index.js'

const errorOf = (work: Promise<unknown>) =>
  work.then(
    () => Promise.reject(new Error('the call succeeded')),
    error => error
  )

t.test("kabuki's own failures are told from bad input by their codes", async t => {
  const cluster = await startCluster({ runtime: 'simulated' })
  t.teardown(() => cluster.stop())
  const socket = controlSocketPath(cluster.dataDir)
  const missing = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'missing' } }

  const unmet = await errorOf(cluster.client.until(missing, Boolean, { timeoutMs: 1 }))
  t.equal(unmet.code, waitTimeoutCode)
  t.notOk(isInternalFailure(unmet), 'the input can cause an unmet condition')
  t.notOk(isInternalFailure(await errorOf(cluster.nodes.remove('it does not respond'))), 'the wording does not count')

  await cluster.chaos.pause('control-0/store')
  const readChanges = timeoutMs => errorOf(callControl(socket, { method: 'past', params: { after: 1 } }, timeoutMs))
  const [late, unread, unsaved] = await Promise.all([readChanges(1), readChanges(60_000), errorOf(cluster.remember())])
  for (const error of [late, unread, unsaved]) t.ok(isInternalFailure(error), error.message)
  await cluster.chaos.resume()

  await cluster.stop()
  t.ok(isInternalFailure(await errorOf(cluster.reset())), 'a cluster that is gone has failed')
})
