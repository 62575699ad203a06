// Tests the health of objects and the rows of the object tree.

import t from 'tap'
import { healthOf } from '../../../../../lib/observability/history/story/index.js'
import type { TracedObject } from '../../../../../lib/runtime/trace/index.js'
import {
  buildObjectRows,
  healthCountsOf,
  namespaceScopes,
  ObjectIndex,
  type ObjectRow
} from '../../../../../lib/tools/dashboard/views/index.js'
import { object, second, stored } from '../../../observability/history/trace-record-builders.js'

const ready = [{ type: 'Ready', status: 'True' }]
const waitingFor = (reason: string, message = ''): object => ({
  phase: 'Pending',
  containerStatuses: [{ name: 'web', state: { waiting: { reason, message } } }]
})

t.test('each object state maps to a health level and a description', t => {
  const scheduledSpec = { nodeName: 'w1' }
  const table: readonly (readonly [string, TracedObject, string, string])[] = [
    [
      'ready',
      object('Pod', 'a', { spec: scheduledSpec, status: { phase: 'Running', conditions: ready } }),
      'good',
      'ready'
    ],
    ['new', object('Pod', 'a', { spec: {} }), 'waiting', 'waiting for a node'],
    [
      'starting',
      object('Pod', 'a', { spec: scheduledSpec, status: waitingFor('ContainerCreating') as any }),
      'waiting',
      'starting on w1'
    ],
    [
      'image pull failure',
      object('Pod', 'a', { spec: scheduledSpec, status: waitingFor('ImagePullBackOff', 'no such') as any }),
      'bad',
      'ImagePullBackOff'
    ],
    [
      'unschedulable',
      object('Pod', 'a', { spec: {}, status: { conditions: [{ type: 'PodScheduled', status: 'False' }] } }),
      'bad',
      'has no node'
    ],
    ['terminating', object('Pod', 'a', { metadata: { deletionTimestamp: 'x' } }), 'waiting', 'terminating'],
    ['done', object('Pod', 'a', { status: { phase: 'Succeeded' } }), 'over', 'finished'],
    [
      'few',
      object('ReplicaSet', 'a', { spec: { replicas: 3 }, status: { readyReplicas: 1 } }),
      'waiting',
      '1 of 3 ready'
    ],
    ['zero replicas', object('ReplicaSet', 'a', { spec: { replicas: 0 } }), 'over', 'scaled to zero'],
    [
      'unreachable node',
      object('Node', 'a', { status: { conditions: [{ type: 'Ready', status: 'Unknown' }] } }),
      'bad',
      'stopped reporting'
    ],
    [
      'unobserved generation',
      object('Deployment', 'a', { metadata: { generation: 2 }, status: { observedGeneration: 1 } }),
      'waiting',
      'not yet observed by its controller'
    ],
    [
      'custom',
      object('Database', 'a', { status: { conditions: [{ type: 'Ready', status: 'False' }] } }),
      'waiting',
      'not ready'
    ],
    ['odd', object('Database', 'a', { status: { conditions: 'none' } }), 'good', '']
  ]
  for (const [name, item, level, text] of table) t.hasStrict(healthOf(item), { level, text }, name)
  t.end()
})

const web = object('Deployment', 'web', {
  spec: { replicas: 2 },
  status: { replicas: 2, readyReplicas: 2, updatedReplicas: 2 }
})
const replicaSet = object('ReplicaSet', 'web-1', { owner: web, spec: { replicas: 2 }, status: { readyReplicas: 2 } })
const pod = (name: string, status: object = { phase: 'Running', conditions: ready }): TracedObject =>
  object('Pod', name, {
    owner: replicaSet,
    metadata: { labels: { app: 'web' } },
    spec: { nodeName: 'w1', containers: [{ name: 'web', image: 'nginx' }] },
    status: status as any
  })
const node = object('Node', 'w1', { status: { conditions: ready } })
const objectsOf = (...all: readonly TracedObject[]): ObjectIndex =>
  new ObjectIndex(all.map((item, at) => stored(at, at, item)))
const outlineOf = (rows: readonly ObjectRow[]): string[] =>
  rows.map(({ depth, kind, name }) => `${' '.repeat(depth)}${kind} ${name}`.trimEnd())
const options = { grouping: 'workloads', folds: new Map<string, boolean>(), search: '' } as const

t.test('small workloads start expanded down to their pods, and a pod expands to its containers', t => {
  const objects = objectsOf(web, replicaSet, pod('web-1-b'), pod('web-1-a'), node, object('ConfigMap', 'c'))
  const rows = buildObjectRows(objects, options)
  t.strictSame(outlineOf(rows), ['Deployment web', ' ReplicaSet web-1', '  Pod web-1-a', '  Pod web-1-b'])
  const folds = new Map([[rows[1]?.id ?? '', false]])
  t.strictSame(outlineOf(buildObjectRows(objects, { ...options, folds })), ['Deployment web', ' ReplicaSet web-1'])
  const open = new Map([[rows[2]?.id ?? '', true]])
  t.strictSame(outlineOf(buildObjectRows(objects, { ...options, folds: open })).slice(2, 4), [
    '  Pod web-1-a',
    '   Container web'
  ])
  t.end()
})

t.test('unhealthy objects sort first, and a collapsed row shows the problem of a descendant', t => {
  const other = object('Deployment', 'api', {
    spec: { replicas: 1 },
    status: { replicas: 1, readyReplicas: 1, updatedReplicas: 1 }
  })
  const objects = objectsOf(other, web, replicaSet, pod('web-1-a', waitingFor('ErrImagePull', 'no such image')))
  const rows = buildObjectRows(objects, { ...options, folds: new Map([['/deployments/default/web', false]]) })
  t.strictSame(outlineOf(rows), ['Deployment web', 'Deployment api'])
  t.hasStrict(rows[0], { level: 'bad', reason: 'web-1-a ErrImagePull: no such image' })
  t.hasStrict(healthCountsOf(objects), { workload: { total: 2, bad: 1, waiting: 0 }, node: { total: 0 } })
  t.end()
})

t.test('the latest Event provides the reason if no condition does', t => {
  const starting = pod('p', waitingFor('ContainerCreating'))
  const podEvent = (name: string, reason: string) => ({
    ...object('Event', name),
    reason,
    message: 'x',
    involvedObject: { uid: starting.metadata.uid }
  })
  const [row] = buildObjectRows(objectsOf(starting, podEvent('1', 'Scheduled'), podEvent('2', 'Pulling')), options)
  t.hasStrict(row, { level: 'waiting', reason: 'Pulling: x' })
  const laterVersion = stored(10 * second, 9, starting)
  t.match(
    buildObjectRows(new ObjectIndex([stored(0, 1, podEvent('1', 'Scheduled')), laterVersion]), options)[0],
    { reason: /^$/ },
    'an Event from long before the last change is ignored'
  )
  t.end()
})

t.test('a Service shows its pods, including those missing from its EndpointSlices', t => {
  const [a, b] = [pod('a'), pod('b')]
  const service = object('Service', 'web', { spec: { selector: { app: 'web' } } })
  const slice = {
    ...object('EndpointSlice', 'web-x', { metadata: { labels: { 'kubernetes.io/service-name': 'web' } } }),
    endpoints: [{ addresses: ['10.0.0.1'], conditions: { ready: true }, targetRef: { uid: a.metadata.uid } }]
  }
  const rows = buildObjectRows(objectsOf(service, slice, a, b), { ...options, grouping: 'services' })
  t.strictSame(outlineOf(rows), ['Service web', ' EndpointSlice web-x', '  Pod a', ' Pod b'])
  t.match(rows[2]?.text, /receives traffic at 10\.0\.0\.1/)
  t.match(rows[3]?.text, /not in any EndpointSlice/)
  t.end()
})

t.test('objects can be grouped by node or kind, and searched', t => {
  const objects = objectsOf(node, web, replicaSet, pod('web-1-a'), object('Secret', 's'))
  t.strictSame(outlineOf(buildObjectRows(objects, { ...options, grouping: 'nodes' })), ['Node w1', ' Pod web-1-a'])
  t.strictSame(
    buildObjectRows(objects, { ...options, grouping: 'kinds' }).map(({ name }) => name),
    ['Deployment', 'Node', 'Pod', 'ReplicaSet', 'Secret']
  )
  t.strictSame(outlineOf(buildObjectRows(objects, { ...options, search: 'APP=web pod' })), ['Pod web-1-a'])
  t.strictSame(buildObjectRows(objects, { ...options, search: 'nowhere' }), [])
  t.end()
})

t.test('a search finds only the objects of its grouping', async t => {
  const others = [object('APIService', 'v1.web'), object('Service', 'web')]
  const objects = objectsOf(node, web, replicaSet, pod('web-1-a'), ...others)
  const kindsIn = grouping => buildObjectRows(objects, { ...options, grouping, search: 'web' }).map(({ kind }) => kind)
  t.strictSame(kindsIn('workloads'), ['Deployment', 'Pod', 'ReplicaSet'])
  t.strictSame(kindsIn('nodes'), ['Pod'])
  t.strictSame(kindsIn('services'), ['Service'])
  t.strictSame(kindsIn('kinds'), ['APIService', 'Deployment', 'Pod', 'ReplicaSet', 'Service'])
})

t.test('objects that own each other are left out of the tree, without an endless loop', t => {
  const a = object('Thing', 'a')
  const b = object('Thing', 'b', { owner: a })
  const cyclic = object('Thing', 'a', { owner: b })
  t.strictSame(buildObjectRows(objectsOf(cyclic, b), options), [])
  t.equal(buildObjectRows(objectsOf(cyclic, b), { ...options, grouping: 'kinds' }).length, 1)
  t.end()
})

t.test('the namespace filter applies to every grouping and to search', async t => {
  const podIn = (namespace: string) =>
    object('Pod', `in-${namespace}`, { metadata: { namespace }, spec: { nodeName: 'w1' } })
  const objects = objectsOf(node, podIn('default'), podIn('kube-system'), podIn('shop'))
  const table = [
    [namespaceScopes.own, ['in-default', 'in-shop']],
    [namespaceScopes.all, ['in-default', 'in-kube-system', 'in-shop']],
    ['kube-system', ['in-kube-system']],
    ['empty', []]
  ] as const
  for (const [namespace, names] of table) {
    for (const overrides of [
      {},
      { grouping: 'nodes' },
      { grouping: 'kinds', folds: new Map([['Pod', true]]) },
      { search: 'in-' }
    ] as const) {
      const pods = buildObjectRows(objects, { ...options, ...overrides, namespace }).filter(
        ({ kind }) => kind === 'Pod'
      )
      t.strictSame(
        pods.map(({ name }) => name),
        names,
        `${namespace} ${JSON.stringify(overrides)}`
      )
    }
    t.equal(healthCountsOf(objects, namespace).workload.total, names.length)
  }
})
