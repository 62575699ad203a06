// Tests that the writes of a user's controller have causes, although its code says nothing about them.

import { readFileSync } from 'node:fs'
import * as path from 'node:path'
import t from 'tap'
import { reconcilerOf } from '../../../../actors/reconciler.js'
import { resources } from '../../../../lib/kubernetes/client/index.js'
import { compile, importCompiled } from '../../../../lib/tools/user-actors/node/index.js'
import { inDefault } from '../../../simulation/simulated-cluster.js'
import { testdir } from '../../../support/testdir.js'
import { apps, WorkloadCluster } from './workload-cluster.js'

/** Starts a cluster with this controller, as `kabuki controller add` would. */
async function startWith(t, name, source, watched) {
  const file = path.join(testdir(t, { 'controller.ts': source }), 'controller.ts')
  const actor = reconcilerOf(await importCompiled(compile(file)))
  const cluster = new WorkloadCluster({ nodes: 0 })
  const subjects = [{ kind: 'User', name: `kabuki:controller-${name}` }]
  const binding = { metadata: { name }, subjects, roleRef: { kind: 'ClusterRole', name: 'cluster-admin' } }
  cluster.request('POST', '/apis/rbac.authorization.k8s.io/v1/clusterrolebindings', binding)
  cluster.world.start(`controller-${name}/reconciler`, actor, { apiservers: ['control-0/apiserver'], watched })
  cluster.wait(2)
  return cluster
}

t.test('the example controller gets the change that queued its key as a cause', async t => {
  const source = readFileSync('examples/actors/budgets.ts', 'utf8')
  const cluster = await startWith(t, 'budgets', source, [resources.deployments, resources.podDisruptionBudgets])
  cluster.create('deployments', 'web', { replicas: 1 })
  cluster.patch(`${apps}/deployments/web`, { spec: { replicas: 2 } })
  t.strictSame(cluster.steps('pdb/web-one-at-a-time'), [
    'You scaled Deployment web from 1 to 2.',
    'controller-budgets created the PodDisruptionBudget.'
  ])
  cluster.patch(`${apps}/deployments/web`, { spec: { replicas: 1 } })
  t.strictSame(cluster.steps('pdb/web-one-at-a-time'), [
    'You scaled Deployment web from 2 to 1.',
    'controller-budgets deleted the PodDisruptionBudget.'
  ])
})

const poller = `
import { defineController } from 'kabuki/actors'
const ConfigMap = { apiVersion: 'v1', kind: 'ConfigMap' }
export default defineController({
  name: 'poller',
  for: ConfigMap,
  *reconcile({ client }, request) {
    if (request.name !== 'polled') return
    yield* client.create({ apiVersion: 'v1', kind: 'Secret', metadata: { generateName: 'run-' } })
    return { requeueAfterMs: 1000 }
  }
})`

t.test('a cause lasts through one delay, but not through the polls that follow', async t => {
  const cluster = await startWith(t, 'poller', poller, [resources.configMaps])
  const { resourceVersion } = cluster.request('POST', `${inDefault}/configmaps`, {
    metadata: { name: 'polled' }
  }).metadata
  cluster.wait(3.5)
  const writes = cluster.records.filter(({ entry }) => entry.object?.startsWith('Secret/default/run-'))
  const creation = [Number(resourceVersion)]
  t.strictSame(
    writes.map(({ entry }) => entry.why?.causes.map(({ revision }) => revision) ?? []),
    [creation, creation, [], []]
  )
})
