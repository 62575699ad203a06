// Tests the reasons that are given for the conditions and taints of nodes, and for evictions.

import t from 'tap'
import { describeBudgets } from '../../../../../lib/kubernetes/apiserver/subresources/refused-evictions.js'
import { explainEviction } from '../../../../../lib/kubernetes/controllers/dra/taint-eviction.js'
import {
  attributeTaints,
  attributeUnreachable,
  deadlineOf,
  holdOfEviction
} from '../../../../../lib/kubernetes/controllers/nodes/node-reasons.js'
import { attributeNodeStatus } from '../../../../../lib/kubernetes/kubelet/node/status-reasons.js'
import { ago, node, nowMs, pod } from './fixture-objects.js'

const noExecute = (key: string) => ({ key, effect: 'NoExecute' }) as const

t.test('the age of a Lease is given only if the controller has watched it for that long', async t => {
  const reasonOf = (ageSeconds: number) => {
    const lease = {
      apiVersion: 'coordination.k8s.io/v1',
      kind: 'Lease',
      metadata: {},
      spec: { renewTime: ago(ageSeconds) }
    }
    return attributeUnreachable(node({}), lease, 50_000, nowMs).reason
  }
  t.equal(reasonOf(53), 'its Lease was 50 s old')
  t.equal(reasonOf(600), 'it had watched its Lease for 50 s without seeing a renewal')
})

t.test('the removal of a taint is put down to a lack of ready nodes only if no node is ready', async t => {
  const tainted = node({}, [noExecute('node.kubernetes.io/not-ready')])
  const zone = { failed: [], nodeCount: 3, perSecond: 0.1 }
  t.equal(attributeTaints(tainted, [], { ...zone, isSuspended: false }).reason, undefined)
  t.equal(attributeTaints(tainted, [], { ...zone, isSuspended: true }).reason, 'no node was ready')
})

t.test('a pending eviction names the taint whose toleration expires first', async t => {
  const tolerations = [
    { key: 'forever', operator: 'Exists' },
    { key: 'brief', operator: 'Exists', tolerationSeconds: 60 }
  ]
  const tolerant = { ...pod('p'), spec: { containers: [], tolerations } }
  const taints = [noExecute('forever'), noExecute('brief')]
  const deadline = deadlineOf(tolerant, node({}), taints, nowMs + 60_000)
  t.equal(
    holdOfEviction(tolerant, node({}), taints, deadline)?.text,
    'evicts {} at 00:01:00, when its toleration of brief expires'
  )
})

t.test('a pod that tolerated the taint of its device for a while is not said to lack a toleration', async t => {
  const taint = { ...noExecute('hot'), timeAdded: ago(60) }
  t.match(explainEviction([{ taint, atMs: nowMs }], nowMs).reason, 'and its toleration had expired')
  t.match(explainEviction([{ taint, atMs: nowMs - 60_000 }], nowMs).reason, 'which it did not tolerate')
})

t.test('a kubelet explains the condition that it changes, and not one that stays', async t => {
  const attribute = (conditions, problems) => attributeNodeStatus(node(conditions), problems, [], problem => [problem])
  t.strictSame(attribute({ DiskPressure: 'True' }, ['MemoryPressure', 'DiskPressure']).causes, ['MemoryPressure'])
  t.equal(attribute({ MemoryPressure: 'True', DiskPressure: 'True' }, ['DiskPressure']).reason, undefined)
  t.equal(attribute({ Ready: 'Unknown' }, []).reason, 'it was running and saw that the node was marked unreachable')
})

t.test('a budget whose sync has failed does not give its old counts as the reason', async t => {
  const conditions = [{ type: 'DisruptionAllowed', status: 'False', reason: 'SyncFailed' }]
  const budget = { metadata: { name: 'web' }, status: { currentHealthy: 1, desiredHealthy: 2, conditions } }
  t.equal(describeBudgets([budget]), 'disruption-controller could not count the pods of PodDisruptionBudget web')
})
