// Runs the scenarios in `workloads/` concurrently on one cluster. Each scenario has its own namespace and is driven
// through kubectl.

import { randomUUID } from 'node:crypto'
import { mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import t from 'tap'
import { TestCluster } from './cli-cluster-harness.js'
import { csiDriverArgs } from './workloads/csi-volumes.js'
import { encryptionAndAuditArgs } from './workloads/encryption-and-audit.js'
import { featureGateArgs } from './workloads/feature-gates.js'
import { scenarios } from './workloads/index.js'
import { schedulerArgs } from './workloads/scheduling.js'

/**
 * The number of scenarios that run at once. When CPUs are scarce, a higher number does not finish sooner and only
 * delays each response.
 */
const concurrentScenarios = 7

t.test('typical workloads can be deployed with the real kubectl', { jobs: concurrentScenarios }, async t => {
  const dataDir = mkdtempSync(join(tmpdir(), 'kabuki-e2e-'))
  const cluster = await TestCluster.up({
    dataDir,
    args: [
      ...schedulerArgs(dataDir),
      ...encryptionAndAuditArgs(dataDir),
      ...featureGateArgs(dataDir),
      ...csiDriverArgs(dataDir)
    ]
  })
  t.teardown(async () => {
    await cluster.end('SIGKILL')
    cluster.remove()
  })
  for (const { name: namespace, title, skip, run } of scenarios)
    t.test(title, { skip }, async t => {
      await cluster.kubectlOk('create', 'namespace', namespace)
      const kubectl = (...args) => cluster.kubectlOk('-n', namespace, ...args)
      const apply = (...items) => {
        const file = join(cluster.dataDir, `${namespace}-${randomUUID()}.json`)
        writeFileSync(file, JSON.stringify({ apiVersion: 'v1', kind: 'List', items }))
        return kubectl('apply', '-f', file)
      }
      await run(t, { cluster, namespace, kubectl, apply })
    })
})
