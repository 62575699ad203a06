// Tests that `explore` retries when kabuki's own cluster fails, and does not report that failure as an input error.

import t from 'tap'
import { explore, type RunningCluster } from '../../lib/index.js'
import { callControl, controlSocketPath } from '../../lib/io/control/node/index.js'
import { skipUnlessLong } from '../support/long.js'

const longTest = { skip: skipUnlessLong, timeout: 600_000 }
const example = {
  ...{
    steps: 'examples/explore/steps/1-create.yaml',
    crds: 'examples/explore/crd.yaml',
    plans: ['restart:1-create'],
    patienceMs: 500
  },
  ...{ command: [process.execPath, 'examples/explore/operator.mjs'], jobs: 1 }
}
const resetNextConnection = (cluster: RunningCluster) =>
  cluster.chaos.api({ user: 'kubernetes-admin', reset: true, times: 1 })

t.test('explore() replaces a cluster that dies before the first run', longTest, async t => {
  let clusters = 0
  async function setup({ dataDir }: RunningCluster) {
    const { pid } = (await callControl(controlSocketPath(dataDir), { method: 'ping', params: {} }, 60_000)) as {
      pid: number
    }
    if (clusters++ === 0) process.kill(pid, 'SIGTERM')
  }
  const report = await explore({ ...example, setup })
  t.ok(report.ok && clusters > 1, report.text)
  t.match(report.notices.join(), /kabuki's own cluster failed: \w/)
})

t.test('explore() reports repeated connection resets as overload, not as an input error', longTest, async t => {
  async function run(cluster: RunningCluster) {
    await resetNextConnection(cluster)
    await cluster.client.create({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a' } })
  }
  const { error } = await explore({ ...example, steps: [{ name: 'create', run }] })
  t.match(error, { reason: 'overloaded', message: /failed 4 times, which is not caused by your input/ })
})

t.test('explore() reports an error in the setup function without retrying', longTest, async t => {
  let calls = 0
  const { error } = await explore({ ...example, setup: () => Promise.reject(new Error(`mistake ${++calls}`)) })
  t.match(error, { reason: 'input', message: 'mistake 1' })
})
