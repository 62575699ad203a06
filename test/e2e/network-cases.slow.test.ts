// Runs the network cases of the simulator's test with stand-ins and with real containers.

import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import t from 'tap'
import { callControl, controlSocketPath } from '../../lib/io/control/node/index.js'
import { runTask, withHost } from '../../lib/tools/chaos/runner/host.js'
import { skipUnlessLong } from '../support/long.js'
import { expectedResults, runNetworkCases } from '../unit/tools/chaos/probe/network-cases.js'
import { TestCluster } from './cli-cluster-harness.js'
import { registrySkipReason } from './containers/host-requirements.js'
import { startRegistry } from './containers/registry.js'

const httpd = ['sh', '-c', 'mkdir -p /www; hostname >/www/index.html; exec httpd -f -h /www']

for (const runtime of ['stand-in', 'runc']) {
  const skip = runtime === 'runc' && (skipUnlessLong || registrySkipReason() || false)
  t.test(`${runtime} gives the results of the simulator`, { skip }, async t => {
    const folder = fs.mkdtempSync(`${tmpdir()}/kabuki-network-`)
    const registry = runtime === 'runc' ? await startRegistry(['busybox']) : undefined
    const cluster = await TestCluster.up({
      args: ['--runtime', runtime, '--nodes', '2', '--stores', '1'],
      env: { XDG_CACHE_HOME: folder }
    })
    t.teardown(async () => {
      await Promise.all([cluster.end(), registry?.stop()])
      fs.rmSync(folder, { recursive: true, force: true })
    })
    const container = registry ? { image: registry.image('busybox'), command: httpd } : { image: 'nginx' }
    const control = (method, params) => callControl(controlSocketPath(cluster.dataDir), { method, params }, 60_000)
    const results = await withHost({ control }, host => runTask(runNetworkCases(host, container)))
    t.strictSame(results, expectedResults)
  })
}
