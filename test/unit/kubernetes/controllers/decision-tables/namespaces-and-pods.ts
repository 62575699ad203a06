// Tests the pod garbage collector and the conditions of terminating namespaces.

import t from 'tap'
import { resources } from '../../../../../lib/kubernetes/client/index.js'
import { recheckDelayMs } from '../../../../../lib/kubernetes/controllers/namespace/recheck-delay.js'
import { namespaceConditions } from '../../../../../lib/kubernetes/controllers/namespace/termination-conditions.js'
import { planPodGc } from '../../../../../lib/kubernetes/controllers/pod-gc/pod-gc-plan.js'
import type { Node } from '../../../../../lib/kubernetes/kinds/index.js'
import { formatTime } from '../../../../../lib/kubernetes/object/index.js'
import { node, nowMs, pod } from './fixture-objects.js'

t.test(
  'the pod garbage collector deletes surplus terminated pods, orphaned pods and stuck terminating pods',
  async t => {
    const pods = [
      pod('old', { phase: 'Succeeded', age: 100 }),
      pod('older', { phase: 'Failed', age: 200 }),
      pod('new', { phase: 'Succeeded', age: 1 }),
      pod('lost', { node: 'gone' }),
      pod('hanging', { node: '', deleted: true }),
      pod('waiting', { node: '' }),
      pod('stuck', { node: 'lost', deleted: true }),
      pod('left', { node: 'lost' })
    ]
    const outOfServiceNode = node({ Ready: 'Unknown' }, [
      { key: 'node.kubernetes.io/out-of-service', effect: 'NoExecute' }
    ])
    const nodeOf = (name: string): Node | undefined => (name === 'lost' ? outOfServiceNode : undefined)
    const deletions = planPodGc(pods, 1, name => name === 'gone', nodeOf).map(({ pod: deletedPod, why: reason }) => [
      deletedPod.metadata.name,
      reason
    ])
    t.strictSame(deletions, [
      ['older', 'terminated'],
      ['old', 'terminated'],
      ['lost', 'orphaned'],
      ['hanging', 'unscheduled'],
      ['stuck', 'out of service']
    ])
    const evicted = pod('evicted', { phase: 'Failed', age: 1 })
    const first = planPodGc(
      [...pods, { ...evicted, status: { phase: 'Failed', reason: 'Evicted' } }],
      3,
      () => false,
      nodeOf
    )[0]
    t.equal(first?.pod.metadata.name, 'evicted', 'evicted pods are deleted first')
    t.equal(
      planPodGc(pods, 0, () => false, nodeOf).filter(({ why: reason }) => reason === 'terminated').length,
      0,
      'a threshold of 0 keeps all terminated pods'
    )
  }
)

t.test('the conditions of a terminating namespace report the remaining objects and finalizers', async t => {
  const kind = { ...resources.secrets, verbs: [] }
  const held = { metadata: { name: 'p', finalizers: ['example.com/hold'] } }
  const withContent = namespaceConditions(
    undefined,
    {
      discoveryFailures: [],
      deletionFailures: [],
      remaining: [{ resource: kind, objects: [{ metadata: { name: 'a' } }, held] }]
    },
    nowMs
  )
  t.hasStrict(
    withContent.find(({ type }) => type === 'NamespaceContentRemaining'),
    {
      status: 'True',
      reason: 'SomeResourcesRemain',
      message: 'Some resources are remaining: secrets. has 2 resource instances'
    }
  )
  t.hasStrict(
    withContent.find(({ type }) => type === 'NamespaceFinalizersRemaining'),
    {
      status: 'True',
      message: 'Some content in the namespace has finalizers remaining: example.com/hold in 1 resource instances'
    }
  )
  t.hasStrict(
    withContent.find(({ type }) => type === 'NamespaceDeletionDiscoveryFailure'),
    { status: 'False', reason: 'ResourcesDiscovered' }
  )
  const empty = namespaceConditions(
    withContent,
    { discoveryFailures: [], deletionFailures: [], remaining: [] },
    nowMs + 5000
  )
  t.hasStrict(
    empty.find(({ type }) => type === 'NamespaceContentRemaining'),
    { status: 'False', reason: 'ContentRemoved', lastTransitionTime: formatTime(nowMs + 5000) }
  )
  t.equal(
    namespaceConditions(empty, { discoveryFailures: [], deletionFailures: [], remaining: [] }, nowMs + 9000),
    empty
  )
})

t.test('the conditions of a terminating namespace leave out its stopping pods, as upstream does', async t => {
  const remaining = [{ resource: resources.pods, objects: [pod('a')] }]
  const conditions = namespaceConditions(undefined, { discoveryFailures: [], deletionFailures: [], remaining }, nowMs)
  t.strictSame([...new Set(conditions.map(({ status }) => status))], ['False'])
})

t.test('a terminating namespace is checked again after half the time that its objects may need', async t => {
  const stopping = { deletionGracePeriodSeconds: 30 }
  const held = { finalizers: ['example.com/hold'] }
  const unlimited = Number.POSITIVE_INFINITY
  for (const [metadata, waitedMs, firstMsMax, expected] of [
    [stopping, 0, unlimited, 16_000],
    [stopping, 30_000, unlimited, undefined],
    [{ ...stopping, ...held }, 30_000, unlimited, 8_000],
    [held, 0, unlimited, 8_000],
    [stopping, 0, 20, 20],
    [stopping, 4_000, 20, 1_020],
    [held, 60_000, 20, 8_000]
  ])
    t.equal(recheckDelayMs([{ resource: resources.pods, objects: [{ metadata }] }], waitedMs, firstMsMax), expected)
  const overdue = [{ resource: resources.pods, objects: [{ metadata: stopping }] }]
  t.equal(recheckDelayMs(overdue, 0, unlimited, 30_000), undefined, 'the grace period counts from the deletion')
})
