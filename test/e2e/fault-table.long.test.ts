// Runs the table of fault test cases on the threaded runtime. test/unit/faults/fault-table-simulated.slow.test.ts
// runs the same table in the simulator.

import { setTimeout as sleep } from 'node:timers/promises'
import t from 'tap'
import { callControl, controlSocketPath } from '../../lib/io/control/node/index.js'
import type { ClusterStatus } from '../../lib/kubernetes/health/index.js'
import type { RunningCluster } from '../../lib/testing/index.js'
import { skipUnlessLong } from '../support/long.js'
import { type ApiResult, type ClusterUnderTest, clusterConfig } from '../unit/faults/table/cluster-under-test.js'
import { rows, runTable } from '../unit/faults/table/table.js'
import { command, portStart, runNode } from './cli-cluster-harness.js'

const { startCluster } = (await import(
  new URL('../../bundle/index.js', import.meta.url).href
)) as typeof import('../../lib/index.js')
const skip = skipUnlessLong
const requestTimeoutMs = 1_500

function createSubject(threads: RunningCluster): ClusterUnderTest {
  const control = (method: string, params: object): Promise<any> =>
    callControl(controlSocketPath(threads.dataDir), { method, params }, 60_000)
  const status = (): Promise<ClusterStatus> => control('status', {})
  let advancedMs = 0
  return {
    threads,
    timeoutMs: requestTimeoutMs,
    inject: fault => control('chaos', fault),
    request(method, path, body) {
      const response = threads.client
        .request(method, path, body, method === 'PATCH' ? 'application/merge-patch+json' : undefined)
        .then(
          (body): ApiResult => ({ code: method === 'POST' ? 201 : 200, body }),
          (error): ApiResult => ({ code: error.status ?? 0, body: error.body ?? {} })
        )
      return Promise.race([response, sleep(requestTimeoutMs, { code: 0, body: {} })])
    },
    sleep,
    async advance(ms) {
      await threads.advance(ms)
      // Real time counts towards an advance, so the clock gains less than `ms`.
      advancedMs = Date.parse((await status()).clusterTime) - Date.now()
    },
    nowMs: () => Date.now() + advancedMs,
    incarnations: async () =>
      new Map(
        (await status()).actors.flatMap(actor => (actor.state === 'running' ? [[actor.address, actor.restarts]] : []))
      ),
    describe: async () => (await runNode([command, 'status', '--all', '--data-dir', threads.dataDir])).stdout,
    storeLeader: async () => (await status()).leaders.store
  }
}

// A row mostly waits for real time to pass, so several clusters take the rows from one queue.
const clusterCount = 2
const queue = rows.values()
t.jobs = clusterCount
for (let at = 0; at < clusterCount; at++)
  t.test(`each fault has its effect and can be healed (cluster ${at})`, { skip, timeout: 1_200_000 }, async t => {
    const cluster = await startCluster({ port: portStart + 10 * at, ...clusterConfig })
    t.teardown(() => cluster.stop())
    await runTable(t, createSubject(cluster), queue)
  })
