// Tests which options of an experiment's `cluster` are accepted, and where.

import t from 'tap'
import { runInSimulator } from '../../../../../lib/hosts/simulator/node/run-chaos-experiment.js'
import { defaultClusterConfig } from '../../../../../lib/kubernetes/topology/index.js'
import {
  adaptToSharedCluster,
  readExperiment,
  readSubmittedExperiment,
  rejectHostAccess,
  rejectUnsimulatedOptions
} from '../../../../../lib/tools/chaos/experiment/index.js'

const textOf = (cluster: object): string => JSON.stringify({ cluster, steps: [{ wait: '1s' }] })
const read = (cluster: object) => readExperiment('x.yaml', textOf(cluster), () => '')

t.test('every option accepts its default, and rejects a value of another type', async t => {
  t.strictSame(read(defaultClusterConfig).cluster, JSON.parse(JSON.stringify(defaultClusterConfig)))
  for (const name of Object.keys(defaultClusterConfig))
    t.throws(() => read({ [name]: -1.5 }), new RegExp(`cluster.${name}: `))
  t.throws(() => read({ proxymode: 'userspace' }), /cluster.proxymode: is not an option/)
  t.equal(read({ seed: 7 }).seed, 7)
})

t.test(
  'options that access the host are rejected without permission, and always in the dashboard and the simulator',
  async t => {
    const hostOptions = {
      mounts: ['a:/a'],
      allowHostPorts: [5432],
      advertiseAddress: '192.0.2.1',
      dataDir: 'a',
      flags: ['--mount=a:/a'],
      schedulerConfiguration: { extenders: [{}] }
    }
    for (const [name, value] of Object.entries(hostOptions)) {
      t.throws(() => rejectHostAccess(read({ [name]: value }), 'ask'), new RegExp(`cluster.${name}: .*: ask$`))
      t.throws(() => readSubmittedExperiment({ text: textOf({ [name]: value }) }), /the dashboard does not allow that/)
      t.throws(() => rejectUnsimulatedOptions(read({ [name]: value }), 'command'), /the simulator does not support it/)
    }
    t.doesNotThrow(() => rejectHostAccess(read({ runtime: 'runc', mounts: [], schedulerConfiguration: {} }), 'ask'))
  }
)

t.test('a Lease lasts whole seconds and longer than its renew deadline, and is configured in one place', async t => {
  t.throws(
    () => read({ leaderElectRenewDeadlineMs: 15_000 }),
    /cluster.leaderElectRenewDeadlineMs: .*\(15s\) must be greater than .*\(15s\)/
  )
  t.throws(
    () => read({ leaderElectLeaseDurationMs: 20_500 }),
    /cluster.leaderElectLeaseDurationMs: .*a whole number of seconds/
  )
  const schedulerConfiguration = { leaderElection: { retryPeriod: '5s' } }
  t.throws(
    () => read({ leaderElectLeaseDurationMs: 20_000, schedulerConfiguration }),
    /sets leaderElection.retryPeriod: remove one/
  )
})

t.test('an unsupported option is rejected instead of being ignored', async t => {
  t.throws(() => rejectUnsimulatedOptions(read({ runtime: 'runc' }), 'command'), /supports only simulated/)
  t.throws(() => rejectUnsimulatedOptions(read({ nodeThreads: 'one' }), 'command'), /supports only each/)
  t.throws(() => rejectUnsimulatedOptions(read({ controllerThreads: 'each' }), 'command'), /supports only one/)
  t.throws(() => rejectUnsimulatedOptions(read({ featureGates: {} }), 'browser'), /a browser does not support it/)
  t.doesNotThrow(() => rejectUnsimulatedOptions(read({ runtime: 'simulated', featureGates: {} }), 'command'))
  const experiment = read({ proxyMode: 'userspace' })
  t.throws(
    () => adaptToSharedCluster(experiment, defaultClusterConfig, defaultClusterConfig),
    /cluster.proxyMode: the dashboard cannot apply it/
  )
  t.doesNotThrow(() =>
    adaptToSharedCluster(experiment, { ...defaultClusterConfig, proxyMode: 'userspace' }, defaultClusterConfig)
  )
})

t.test('a report warns of quick timing only if the cluster has it', async t => {
  const warningsWith = async (options: object) =>
    (await runInSimulator(read({ nodes: 0, stores: 1, ...options }), { seed: 1 })).warnings
  t.match(await warningsWith({ timing: 'quick' }), [/has quick timing, so these are not the times of Kubernetes/])
  t.strictSame(await warningsWith({}), [])
})
