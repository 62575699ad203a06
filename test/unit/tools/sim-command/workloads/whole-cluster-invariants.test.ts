// Tests the whole-cluster checks on small histories, with and without a violation.

import t from 'tap'
import {
  checkQuotas,
  findPolicyProblems,
  type PolicyState,
  quotaGuarantee
} from '../../../../../lib/tools/sim-command/workloads/cluster/crds-quotas-and-roles.js'
import {
  checkClusterInvariants,
  checkGarbageCollection,
  checkReplicaSetPodCounts,
  liveOwnerGuarantee,
  replicaCountGuarantee
} from '../../../../../lib/tools/sim-command/workloads/cluster/invariants/index.js'
import type { ClusterHistory } from '../../../../../lib/tools/sim-command/workloads/cluster/store-change-history.js'

/**
 * Either the ReplicaSet with this UID requests a number of replicas ('asks'), or one of its pods starts running
 * ('lives'), fails ('ends') or is deleted ('gone').
 */
type Step =
  | readonly [what: 'asks', uid: string, replicas: number]
  | readonly [what: 'lives' | 'ends' | 'gone', uid: string, pod: string]

function historyOf(steps: readonly Step[]): Pick<ClusterHistory, 'objects'> {
  const changes = steps.map((step, at) => {
    const [type, uid, value] = step
    const namespace = 'default'
    const revision = at + 1
    if (type === 'asks')
      return {
        key: 'replicasets/default/web',
        revision,
        state: { metadata: { name: 'web', namespace, uid }, spec: { replicas: value } }
      }
    const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'web', uid, controller: true }]
    const state = {
      metadata: { name: value, namespace, ownerReferences },
      spec: {},
      status: { phase: type === 'ends' ? 'Failed' : 'Running' }
    }
    return { key: `pods/default/${value}`, revision, state: type === 'gone' ? undefined : state }
  })
  const objects = (resource: string) => changes.filter(({ key }) => key.startsWith(`${resource}/`))
  return { objects } as unknown as Pick<ClusterHistory, 'objects'>
}

interface Case {
  readonly name: string
  readonly steps: readonly Step[]
  readonly until?: number
  readonly indeterminateCreates?: number
  readonly violates: boolean
}

const twoPods: readonly Step[] = [
  ['asks', 'r', 2],
  ['lives', 'r', 'a'],
  ['lives', 'r', 'b']
]
const threePods: readonly Step[] = [...twoPods, ['lives', 'r', 'c']]

const facts = { firstRestartOf: () => Number.POSITIVE_INFINITY, indeterminateCreates: new Map<string, number>() }

const cases: readonly Case[] = [
  { name: 'the desired number of pods is valid', steps: twoPods, violates: false },
  { name: 'an extra pod is a violation', steps: threePods, violates: true },
  {
    name: 'an extra pod is allowed after an indeterminate create',
    steps: threePods,
    indeterminateCreates: 1,
    violates: false
  },
  { name: 'an extra pod is allowed after the controller restarts', steps: threePods, until: 3, violates: false },
  {
    name: 'a deleted pod may be replaced',
    steps: [...twoPods, ['gone', 'r', 'a'], ['lives', 'r', 'c']],
    violates: false
  },
  {
    name: 'a failed pod may be replaced',
    steps: [...twoPods, ['ends', 'r', 'a'], ['lives', 'r', 'c']],
    violates: false
  },
  {
    name: 'pods for an earlier, higher replica count may still appear',
    steps: [['asks', 'r', 3], ...threePods],
    violates: false
  },
  {
    name: 'a pod of an earlier ReplicaSet with the same name allows an extra pod',
    steps: [['asks', 'old', 1], ['lives', 'old', 'z'], ...threePods],
    violates: false
  }
]

t.test('the checker reports a ReplicaSet with more pods than desired', async t => {
  for (const { name, steps, until = Number.POSITIVE_INFINITY, indeterminateCreates, violates } of cases) {
    const facts = {
      firstRestartOf: () => until,
      indeterminateCreates: new Map(indeterminateCreates === undefined ? [] : [['default/web', indeterminateCreates]])
    }
    const violations = checkReplicaSetPodCounts(historyOf(steps), facts)
    t.strictSame(
      violations.map(({ guarantee }) => guarantee),
      violates ? [replicaCountGuarantee] : [],
      name
    )
  }
})

t.test('the checker reports the deletion of an object whose owner still exists', async t => {
  const valid = { apiVersion: 'v1', kind: 'ConfigMap', name: 'owner', uid: 'o' }
  const deleting = { deletionTimestamp: 'now', finalizers: ['foregroundDeletion'] }
  const table: [
    string,
    owner: object | undefined,
    reference: object,
    broken: boolean,
    namespace?: string | undefined
  ][] = [
    ['the owner exists', {}, {}, true],
    ['the owner is deleted', undefined, {}, false],
    ['the owner is being deleted in the foreground', deleting, {}, false],
    ['the owner was recreated with another UID', { uid: 'p' }, {}, false],
    ['the reference names another object', {}, { name: 'nobody' }, false],
    ['the owner is in another namespace', {}, {}, false, 'other'],
    ['the kind of the owner is unknown', undefined, { kind: 'Nothing' }, true],
    ['a cluster-scoped object has a namespaced owner', undefined, {}, true, undefined]
  ]
  for (const [name, owner, reference, violates, ...namespaces] of table) {
    const namespace = namespaces.length === 0 ? 'default' : namespaces[0]
    const key = namespace === undefined ? 'namespaces/child' : `secrets/${namespace}/child`
    const child = {
      metadata: {
        name: 'child',
        namespace,
        ownerReferences: [
          { ...valid, uid: 'gone' },
          { ...valid, ...reference }
        ]
      }
    }
    const changes = [
      {
        key: 'configmaps/default/owner',
        revision: 1,
        state: { metadata: { name: 'owner', namespace: 'default', uid: 'o' } }
      },
      { key, revision: 2, state: child },
      { key: 'configmaps/default/owner', revision: 3, state: owner && { metadata: { uid: 'o', ...owner } } },
      { key, revision: 4, state: undefined },
      { key: 'configmaps/default/owner', revision: 5, state: undefined }
    ]
    const objects = (resource: string) => changes.filter(change => change.key.startsWith(`${resource}/`))
    const violations = checkGarbageCollection({ objects } as unknown as Pick<ClusterHistory, 'objects'>, facts)
    t.strictSame(
      violations.map(({ guarantee }) => guarantee),
      violates ? [liveOwnerGuarantee] : [],
      name
    )
  }
})

t.test('the checker reports an object that is created beyond its quota', async t => {
  const secret = (name: string) => ({ key: `secrets/default/${name}`, state: { metadata: { name } } })
  const quota = (used: number) => ({
    key: 'resourcequotas/default/few',
    state: { status: { hard: { 'count/secrets': '2' }, used: { 'count/secrets': String(used) } } }
  })
  const table: [name: string, at: number, used: number, broken: boolean][] = [
    ['reaching the quota is valid', 3, 2, false],
    ['exceeding the quota is a violation', 3, 3, true],
    ['an excess that is counted later than the create is valid', 4, 3, false]
  ]
  for (const [name, revision, used, violates] of table) {
    const changes = [
      { revision: 3, ...secret('a') },
      { revision, ...quota(used) }
    ]
    const objects = (resource: string) => changes.filter(({ key }) => key.startsWith(`${resource}/`))
    const violations = checkQuotas({ objects } as unknown as Pick<ClusterHistory, 'objects'>)
    t.strictSame(
      violations.map(({ guarantee }) => guarantee),
      violates ? [quotaGuarantee] : [],
      name
    )
  }
})

t.test('the checker reports CRDs, quotas and aggregated roles that have not converged', async t => {
  const definition = {
    metadata: { name: 'gears0.chaos.kabuki.dev' },
    status: { conditions: [{ type: 'Established', status: 'True' }] }
  }
  const kind = { definition: definition.metadata.name, isServed: true, stored: 1 }
  const counted = (count: number) => ({ 'count/secrets': String(count) })
  const quota = {
    metadata: { name: 'few' },
    spec: { hard: counted(5) },
    status: { hard: counted(5), used: counted(1) }
  }
  const rules = [{ apiGroups: ['chaos.kabuki.dev'], resources: ['gears1'] }]
  const role = {
    metadata: { name: 'user-0', labels: { 'rbac.authorization.k8s.io/aggregate-to-view': 'true' } },
    rules
  }
  const view = { metadata: { name: 'view' }, rules }
  const valid = {
    definitions: [definition],
    quotas: [quota],
    roles: [role, view],
    secrets: 1,
    kinds: [kind]
  } as unknown as PolicyState
  const table: [change: object, missing: RegExp | undefined][] = [
    [{}, undefined],
    [{ definitions: [{ ...definition, status: {} }] }, /is not established/],
    [{ kinds: [{ ...kind, isServed: false }] }, /are not served/],
    [{ definitions: [], kinds: [{ ...kind, isServed: false }] }, /1 objects of .* exist without it/],
    [{ definitions: [], kinds: [{ ...kind, stored: 0 }] }, /are served without it/],
    [{ secrets: 2 }, /counts 1 secrets of 2/],
    [{ quotas: [{ ...quota, spec: { hard: counted(6) } }] }, /is not observed/],
    [{ roles: [role, { ...view, rules: [] }] }, /role view has gathered "" of "gears1"/],
    [{ roles: [view] }, /role view has gathered "gears1" of ""/]
  ]
  for (const [change, missing] of table) {
    const violations = findPolicyProblems({ ...valid, ...change })
    if (missing === undefined) t.strictSame(violations, [])
    else t.match(violations, [missing])
    t.ok(violations.length <= 1, violations.join('; '))
  }
})

type Change = readonly [key: string, state: object | undefined]

/** Builds a history with one revision per change. Each object's name and UID default to the name in its key. */
function historyFromChanges(changes: readonly Change[]): Pick<ClusterHistory, 'objects'> {
  const all = changes.map(([key, state], at) => {
    const [, namespace = '', name = namespace] = key.split('/')
    const { metadata = {}, ...rest } = (state ?? {}) as { metadata?: object }
    const object = { spec: {}, ...rest, metadata: { name, namespace, uid: name, ...metadata } }
    return { key, revision: at + 1, state: state === undefined ? undefined : object }
  })
  return { objects: (resource: string) => all.filter(({ key }) => key.startsWith(`${resource}/`)) } as unknown as Pick<
    ClusterHistory,
    'objects'
  >
}

const owner = (kind: string, uid = 'o') => ({
  ownerReferences: [{ apiVersion: 'apps/v1', kind, name: 'web', uid, controller: true }]
})
const bound = { metadata: owner('StatefulSet'), spec: { nodeName: 'n' } }
const runningStatus = { containerStatuses: [{ name: 'c', state: { running: {} } }] }
const terminatedStatus = { containerStatuses: [{ name: 'c', state: { terminated: {} } }] }
const onNode = (nodeName: string) => ({
  metadata: owner('DaemonSet'),
  spec: {
    affinity: {
      nodeAffinity: {
        requiredDuringSchedulingIgnoredDuringExecution: {
          nodeSelectorTerms: [{ matchFields: [{ values: [nodeName] }] }]
        }
      }
    }
  }
})
const finishedJob = (seconds: number, deletionTimestamp?: string) => ({
  metadata: { deletionTimestamp },
  spec: { ttlSecondsAfterFinished: seconds },
  status: { succeeded: 0, conditions: [{ type: 'Failed', status: 'True', lastTransitionTime: '2026-01-01T00:00:10Z' }] }
})
const healthy = { metadata: { labels: { app: 'web' } }, status: { conditions: [{ type: 'Ready', status: 'True' }] } }
const terminating = { ...healthy, metadata: { ...healthy.metadata, deletionTimestamp: '2026-01-01T00:00:01Z' } }
const budget = (disruptionsAllowed: number, disrupted?: string) => ({
  spec: { minAvailable: 1, selector: { matchLabels: { app: 'web' } } },
  status: { disruptionsAllowed, disruptedPods: disrupted === undefined ? {} : { [disrupted]: '2026-01-01T00:00:01Z' } }
})
const twoHealthy: readonly Change[] = [
  ['pods/default/a', healthy],
  ['pods/default/b', healthy],
  ['poddisruptionbudgets/default/k', budget(1)]
]
const evicted: readonly Change[] = [
  ...twoHealthy,
  ['poddisruptionbudgets/default/k', budget(0, 'a')],
  ['pods/default/a', terminating]
]
const volumeOf = (uid: string) => ({ spec: { claimRef: { uid } }, status: { phase: 'Bound' } })
const claimOf = (volumeName: string) => ({ spec: { volumeName } })

const historyCases: readonly [name: string, changes: readonly Change[], broken: RegExp | undefined][] = [
  [
    'binding a pod is valid',
    [
      ['pods/default/a', {}],
      ['pods/default/a', bound]
    ],
    undefined
  ],
  [
    'moving a pod to another node is a violation',
    [
      ['pods/default/a', bound],
      ['pods/default/a', { ...bound, spec: { nodeName: 'm' } }]
    ],
    /bound to one node/
  ],
  [
    'removing a pod after its containers ended is valid',
    [
      ['minions/n', {}],
      ['pods/default/a', { ...bound, status: terminatedStatus }],
      ['pods/default/a', undefined]
    ],
    undefined
  ],
  [
    'removing a running pod is a violation',
    [
      ['minions/n', {}],
      ['pods/default/a', { ...bound, status: runningStatus }],
      ['pods/default/a', undefined]
    ],
    /containers have ended/
  ],
  [
    'removing a running pod after its node is valid',
    [
      ['minions/n', {}],
      ['pods/default/a', { ...bound, status: runningStatus }],
      ['minions/n', undefined],
      ['pods/default/a', undefined]
    ],
    undefined
  ],
  [
    'one daemon pod per node is valid',
    [
      ['daemonsets/default/web', { metadata: { uid: 'o' } }],
      ['pods/default/a', onNode('n')],
      ['pods/default/b', onNode('m')]
    ],
    undefined
  ],
  [
    'two daemon pods on one node are a violation',
    [
      ['daemonsets/default/web', { metadata: { uid: 'o' } }],
      ['pods/default/a', onNode('n')],
      ['pods/default/b', onNode('n')]
    ],
    /two pods on a node/
  ],
  [
    'deleting a Job after its TTL is valid',
    [
      ['jobs/default/j', finishedJob(5)],
      ['jobs/default/j', finishedJob(5, '2026-01-01T00:00:15Z')]
    ],
    undefined
  ],
  [
    'deleting a Job before its TTL is a violation',
    [
      ['jobs/default/j', finishedJob(5)],
      ['jobs/default/j', finishedJob(5, '2026-01-01T00:00:14Z')]
    ],
    /stays for as long/
  ],
  ['an eviction that is charged to the budget is valid', evicted, undefined],
  [
    'an eviction that does not reduce the budget is a violation',
    [...twoHealthy, ['poddisruptionbudgets/default/k', budget(1, 'a')]],
    /as many healthy pods/
  ],
  [
    'restoring the budget without a replacement pod is a violation',
    [...evicted, ['poddisruptionbudgets/default/k', budget(1)]],
    /as many healthy pods/
  ],
  [
    'restoring the budget after a replacement pod is valid',
    [...evicted, ['pods/default/c', healthy], ['poddisruptionbudgets/default/k', budget(1)]],
    undefined
  ],
  [
    'binding a volume to one claim is valid',
    [
      ['persistentvolumes/v', volumeOf('c')],
      ['persistentvolumeclaims/default/c', claimOf('v')]
    ],
    undefined
  ],
  [
    'rebinding a volume to another claim is a violation',
    [
      ['persistentvolumes/v', volumeOf('c')],
      ['persistentvolumes/v', volumeOf('d')]
    ],
    /one volume/
  ],
  [
    'two claims on one volume are a violation',
    [
      ['persistentvolumeclaims/default/c', claimOf('v')],
      ['persistentvolumeclaims/default/d', claimOf('v')]
    ],
    /one volume/
  ],
  [
    'two claims may use a volume one after the other',
    [
      ['persistentvolumeclaims/default/c', claimOf('v')],
      ['persistentvolumeclaims/default/c', undefined],
      ['persistentvolumeclaims/default/d', claimOf('v')]
    ],
    undefined
  ],
  [
    'services with different addresses are valid',
    [
      ['services/default/a', { spec: { clusterIPs: ['1'] } }],
      ['services/default/b', { spec: { clusterIPs: ['2'] } }]
    ],
    undefined
  ],
  [
    'services with the same address are a violation',
    [
      ['services/default/a', { spec: { clusterIPs: ['1'] } }],
      ['services/default/b', { spec: { clusterIPs: ['1'] } }]
    ],
    /same address/
  ],
  [
    'several headless services are valid',
    [
      ['services/default/a', { spec: { clusterIPs: ['None'] } }],
      ['services/default/b', { spec: { clusterIPs: ['None'] } }]
    ],
    undefined
  ]
]

t.test('the cluster invariant checks accept valid histories and report invalid ones', async t => {
  for (const [name, changes, violates] of historyCases) {
    const violations = checkClusterInvariants(historyFromChanges(changes), facts).map(({ guarantee }) => guarantee)
    if (violates === undefined) t.strictSame(violations, [], name)
    else t.match(violations, [violates], name)
  }
})

t.test(
  'once two controller managers have overlapped, a stale budget and a pod that is counted twice are allowed',
  async t => {
    const staleBudget: readonly Change[] = [...evicted, ['poddisruptionbudgets/default/k', budget(1)]]
    const overcounted: readonly Change[] = [['jobs/default/j', { spec: {}, status: { succeeded: 1 } }]]
    for (const changes of [staleBudget, overcounted]) {
      t.equal(checkClusterInvariants(historyFromChanges(changes), facts).length, 1)
      t.strictSame(checkClusterInvariants(historyFromChanges(changes), { ...facts, firstOverlap: 0 }), [])
    }
  }
)
