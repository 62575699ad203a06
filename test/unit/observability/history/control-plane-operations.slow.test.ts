// Tests what `kabuki why` says after a change of the store's members, and after a control plane machine has stopped.

import t from 'tap'
import { tellAction, tellFault } from '../../../../lib/observability/history/story/action-sentences.js'
import { ExplainedCluster } from './explained-cluster.js'

function operate(cluster: ExplainedCluster, operation) {
  let result = cluster.resultOf(cluster.host.operateStore(operation))
  while (result.remainder !== undefined) {
    cluster.wait(0.2)
    result = cluster.resultOf(cluster.host.operateStore(result.remainder.operation))
  }
  cluster.wait(2)
  return result
}

const waitsOf = ({ waiting }) => waiting.map(({ text }) => text)

t.test('a replaced member is not down, and its successor leads back to the request', async t => {
  const cluster = new ExplainedCluster({ nodes: 0 })
  cluster.inject('kill', 'control-1/store', { stayDown: true })
  cluster.wait(8)
  operate(cluster, { action: 'replace', remove: ['control-1/store'] })
  for (const target of ['control-1/store', 'control-1']) {
    const answer = cluster.why(target)
    t.strictSame(answer.faults, ['kill-1', 'store-replace-1'], target)
    t.strictSame(waitsOf(answer), ['control-1/store was removed from the store, and does not start again.'])
  }
  const successor = cluster.why('control-3/store')
  t.match(successor.steps[0].text, /^You replaced control-1\/store with control-3\/store\.$/)
  t.strictSame(waitsOf(successor), ['control-3/store is running.'])
  t.match(cluster.effects('store-replace-1').text, /majority\s+became/)
  t.strictSame(waitsOf(cluster.why('control-1/store', undefined, { at: '6s' })), ['control-1/store is down.'])
  t.throws(() => cluster.why('control-3', undefined, { at: '6s' }), /neither KIND\/NAME/)

  t.equal(operate(cluster, { action: 'add', isLearner: true }).ok, true)
  t.strictSame(cluster.why('control-4').faults, ['store-add-2'], 'a learner is explained too')
  operate(cluster, { action: 'remove', address: 'control-4/store' })
  t.match(waitsOf(cluster.why('control-4/store'))[0], /was removed/)
  operate(cluster, { action: 'remove', address: 'control-0/store' })
  t.strictSame(waitsOf(cluster.why('control-0')), ['control-0 is running.'], 'its other components remain')
  operate(cluster, { action: 'move-leader', address: 'control-2/store' })
  operate(cluster, { action: 'move-leader', address: 'control-3/store' })
  t.strictSame(cluster.why('store').faults, ['store-move-leader-6'])
})

t.test('a request that failed explains nothing, and the story says that it failed', async t => {
  const cluster = new ExplainedCluster({ nodes: 0, stores: 1 })
  t.equal(operate(cluster, { action: 'remove', address: 'control-0/store' }).ok, false)
  const answer = cluster.why('control-0/store')
  t.strictSame([answer.faults, waitsOf(answer)], [[], ['control-0/store is running.']])
  const [began, , failed] = cluster.records.filter(({ entry }) => entry.id === 'store-remove-1')
  const request = tellFault(began, undefined)
  t.equal(request.tone, 'plain')
  t.hasStrict(tellAction(failed), { text: `${request.text}, but that fails`, merge: { key: request.merge.key } })
})

t.test('an API server that still serves its watches is shutting down, and then down', async t => {
  const cluster = new ExplainedCluster({ nodes: 0, stores: 1 })
  cluster.host.watch('/api/v1/configmaps?watch=1', 600_000, () => {})
  cluster.wait(1)
  cluster.inject('shutdown', 'control-0')
  cluster.wait(5)
  t.strictSame(waitsOf(cluster.why('control-0/apiserver')), ['control-0/apiserver is shutting down.'])
  cluster.wait(6)
  t.strictSame(waitsOf(cluster.why('control-0')), ['control-0 is down.'])
})

for (const action of ['stop', 'shutdown'])
  t.test(`the new leaders after the ${action} of a control plane machine lead back to it`, async t => {
    const cluster = new ExplainedCluster({ nodes: 0, apiservers: 2, schedulers: 2, controllerManagers: 2 })
    for (const role of ['store', 'scheduler', 'controller-manager']) {
      const { address } = cluster.components.find(({ actor, isLeader }) => actor === role && isLeader)
      const machine = address.split('/')[0]
      const { id } = cluster.inject(action, machine)
      cluster.wait(22)
      t.strictSame(cluster.why(role).faults, [id], role)
      t.strictSame(cluster.why(address).faults, [id], address)
      const state = cluster.world.isRunning(`${machine}/apiserver`) ? 'shutting down' : 'down'
      t.strictSame(waitsOf(cluster.why(machine)), [`${machine} is ${state}.`])
      cluster.inject('resume', machine)
      cluster.wait(10)
    }
  })
