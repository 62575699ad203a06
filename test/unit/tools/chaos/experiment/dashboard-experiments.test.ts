// Tests that experiments from the dashboard cannot access the host, and run only in a cluster that meets their
// requirements.

import t from 'tap'
import { defaultClusterConfig } from '../../../../../lib/kubernetes/topology/index.js'
import { adaptToSharedCluster, readSubmittedExperiment } from '../../../../../lib/tools/chaos/experiment/index.js'

const steps = 'steps: [{ wait: 1s }]'

t.test('an experiment from the dashboard can use only the files sent with it, and cannot run commands', async t => {
  const rows = [
    [
      { text: `manifests: examples/shop.yaml\n${steps}` },
      /^experiment.yaml:1: manifests: the dashboard cannot read files/
    ],
    [{ text: 'steps: [{ apply: package.json }]' }, /steps\[0\].apply: the dashboard cannot read files/],
    [{ text: 'steps: [{ apply: constructor }]' }, /the dashboard cannot read files/],
    [
      { text: 'steps: [{ together: [{ steps: [{ run: date }] }] }]' },
      /steps\[0\].run: the dashboard cannot run programs/
    ],
    [{ text: steps, files: 'some' }, /needs `text`/],
    [null, /needs `text`/]
  ] as const
  for (const [input, expectedError] of rows) t.throws(() => readSubmittedExperiment(input), expectedError)
  const files = { 'a.yaml': '{ apiVersion: v1, kind: ConfigMap, metadata: { name: a } }' }
  t.equal(readSubmittedExperiment({ text: `manifests: a.yaml\n${steps}`, files }).manifests.length, 1)
})

t.test("an experiment that is meant for a cluster of its own cannot remove the dashboard's nodes", async t => {
  const experiment = readSubmittedExperiment({ text: 'cluster: {}\nsteps: [{ removeNode: worker-1 }]' })
  t.throws(
    () => adaptToSharedCluster(experiment, defaultClusterConfig, defaultClusterConfig),
    /steps\[0\]: it would change this cluster's nodes for good/
  )
})

t.test('an experiment from the dashboard is rejected if it needs more nodes or zones than the cluster has', async t => {
  const guest = (cluster: string, actual = {}) =>
    adaptToSharedCluster(
      readSubmittedExperiment({ text: `${cluster}\n${steps}` }),
      { ...defaultClusterConfig, ...actual },
      defaultClusterConfig
    )
  t.equal(guest('', { nodes: 1 }).sharedClusterNote, undefined)
  t.equal(guest('cluster: { nodes: 3 }').sharedClusterNote, 'It ran here instead of in a cluster of its own.')
  t.match(
    guest('cluster: { nodes: 1 }', { nodeGraceMs: 5_000, zones: ['a'] }).sharedClusterNote,
    /--nodes 3, --zones a, --node-grace 5s\.$/
  )
  t.throws(() => guest('cluster: { nodes: 4 }'), /needs `kabuki up --nodes 4`, and this cluster has --nodes 3:/)
  t.throws(
    () => guest('cluster: { zones: [a, b], controllerManagers: 2 }'),
    /--zones a,b --controller-managers 2`, .* no zones, /
  )
})
