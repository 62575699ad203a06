// Tests the planned steps, status and claim ownership of StatefulSets. It also tests ControllerRevisions, which
// DaemonSets use too.

import t from 'tap'
import { explainRelease } from '../../../../../lib/kubernetes/controllers/pods/adoption.js'
import { planRevision, surplusRevisions } from '../../../../../lib/kubernetes/controllers/pods/controller-revisions.js'
import {
  buildActionEvent,
  joinErrors,
  type StatefulSetAction
} from '../../../../../lib/kubernetes/controllers/stateful-set/stateful-events.js'
import {
  calculateStatefulSetStatus,
  planSteps,
  type StatefulSetSnapshot
} from '../../../../../lib/kubernetes/controllers/stateful-set/stateful-plan.js'
import {
  buildStatefulPod,
  claimsOf,
  desiredClaimOwners,
  hasConflictingController,
  isStaleClaim,
  ordinalOf,
  withIdentityAndStorage
} from '../../../../../lib/kubernetes/controllers/stateful-set/stateful-pod.js'
import { holdOfStatefulSet } from '../../../../../lib/kubernetes/controllers/stateful-set/stateful-reasons.js'
import type {
  ControllerRevision,
  PersistentVolumeClaim,
  Pod,
  StatefulSet
} from '../../../../../lib/kubernetes/kinds/index.js'
import { nowMs, pod } from './fixture-objects.js'

const template = (image: string): StatefulSet['spec']['template'] => ({
  metadata: { labels: { app: 'web' } },
  spec: { containers: [{ name: 'c', image }] }
})

const revision = (name: string, number: number, image = name): ControllerRevision => ({
  apiVersion: 'apps/v1',
  kind: 'ControllerRevision',
  metadata: { name, uid: `uid-${name}` },
  data: { spec: { template: { ...template(image), $patch: 'replace' } } } as unknown as NonNullable<
    ControllerRevision['data']
  >,
  revision: number
})

const statefulSet = (replicas: number, spec: Partial<StatefulSet['spec']> = {}): StatefulSet => ({
  apiVersion: 'apps/v1',
  kind: 'StatefulSet',
  metadata: { name: 'web', namespace: 'default', uid: 'uid-web', generation: 2 },
  spec: {
    replicas,
    serviceName: 'svc',
    selector: { matchLabels: { app: 'web' } },
    template: template('new'),
    updateStrategy: { type: 'RollingUpdate', rollingUpdate: { partition: 0 } },
    ...spec
  }
})

/**
 * Builds pods from a short notation. The number is the ordinal, so "0" is an available pod of the new revision. Letters
 * after it mean: o = old revision, p = pending, r = not ready, d = being deleted, f = failed.
 */
function parsePods(text: string): Pod[] {
  return text
    .split(' ')
    .filter(Boolean)
    .map(token => {
      const [ordinal = '', traits = ''] = [/^\d+/.exec(token)?.[0], token.replace(/^\d+/, '')]
      const isReady = !/[prf]/.test(traits)
      const phase = traits.includes('p') ? 'Pending' : traits.includes('f') ? 'Failed' : 'Running'
      const labels = {
        app: 'web',
        'controller-revision-hash': traits.includes('o') ? 'old' : 'new',
        'statefulset.kubernetes.io/pod-name': `web-${ordinal}`
      }
      return pod(`web-${ordinal}`, { phase, deleted: traits.includes('d'), labels, ...(isReady ? { ready: 60 } : {}) })
    })
}

const view = (input: StatefulSet, pods: string): StatefulSetSnapshot => ({
  set: input,
  pods: parsePods(pods),
  current: revision('old', 1),
  update: revision('new', 2),
  nowMs
})

t.test(
  'the controller plans at most 500 pod creations at once for a StatefulSet with a huge number of replicas',
  async t => {
    const created = (spec: Partial<StatefulSet['spec']>) =>
      planSteps(view(statefulSet(2 ** 31 - 1, spec), '0 2 2000000000')).flatMap(phase =>
        phase.filter(step => step.do === 'create')
      )
    t.hasStrict(created({}), [{ pod: { metadata: { name: 'web-1' } } }])
    const names = created({ podManagementPolicy: 'Parallel' }).map(({ pod }) => pod.metadata.name)
    t.strictSame([names.length, names[0], names[1], names.at(-1)], [500, 'web-1', 'web-3', 'web-501'])
  }
)

t.test('a StatefulSet creates, deletes and updates its pods in the right order', async t => {
  const parallel = { podManagementPolicy: 'Parallel' }
  const rolling = (partition: number) => ({ updateStrategy: { type: 'RollingUpdate', rollingUpdate: { partition } } })
  const withMaxUnavailable = (maxUnavailable: number | string, partition = 0) => ({
    updateStrategy: { type: 'RollingUpdate', rollingUpdate: { partition, maxUnavailable } }
  })
  const table: [what: string, StatefulSet, pods: string, steps: string][] = [
    ['the first pod is created', statefulSet(3), '', '+0new'],
    ['the next pod waits until its predecessor is ready', statefulSet(3), '0r', ''],
    ['the next pod is created when its predecessor is ready', statefulSet(3), '0', '+1new'],
    ['the claims of a pending pod are checked', statefulSet(3), '0p', '?0'],
    ['a gap is filled first', statefulSet(3), '0 2', '+1new'],
    ['a complete set needs no steps', statefulSet(2), '0 1', ''],
    ['the Parallel policy creates all pods at once', statefulSet(3, parallel), '', '+0new +1new +2new'],
    ['the Parallel policy does not wait for an unready pod', statefulSet(3, parallel), '1r', '+0new +2new'],
    ['a terminating pod is not replaced yet', statefulSet(2), '0d 1', ''],
    ['a failed pod is deleted', statefulSet(2), '0 1f', '-1'],
    ['a failed pod that is terminating is not deleted again', statefulSet(2), '0 1fd', ''],
    ['scaling down starts at the highest ordinal', statefulSet(1), '0 1 2', '-2'],
    ['scaling down waits for a terminating pod', statefulSet(1), '0 1 2d', ''],
    ['scaling down waits while a remaining pod is unready', statefulSet(1), '0r 1 2', ''],
    ['an unready surplus pod does not block its own deletion', statefulSet(1), '0 1 2r', '-2'],
    ['an unready surplus pod does not block the deletion of a ready pod above it', statefulSet(1), '0 1r 2', '-2'],
    ['the Parallel policy deletes all surplus pods at once', statefulSet(1, parallel), '0 1 2', '-2 -1'],
    ['the set can be scaled to zero', statefulSet(0), '0', '-0'],
    ['ordinals begin at ordinals.start', statefulSet(2, { ordinals: { start: 5 } }), '5', '+6new'],
    ['a pod outside the ordinal range is deleted', statefulSet(2, { ordinals: { start: 5 } }), '0 5 6', '-0'],
    ['an update starts at the highest ordinal', statefulSet(3), '0o 1o 2o', '-2'],
    ['an update continues with the next lower ordinal', statefulSet(3), '0o 1o 2', '-1'],
    ['an update waits for the new pod to become ready', statefulSet(3), '0o 1o 2r', ''],
    ['an update first recreates a missing pod', statefulSet(3), '0o 1o', '+2new'],
    ['a pod at the partition is updated', statefulSet(3, rolling(2)), '0o 1o 2o', '-2'],
    ['pods below the partition are not updated', statefulSet(3, rolling(2)), '0o 1o 2', ''],
    [
      'a missing pod below the partition is recreated with the old revision',
      statefulSet(3, rolling(2)),
      '1o 2',
      '+0old'
    ],
    ['an update without a partition', statefulSet(3, { updateStrategy: { type: 'RollingUpdate' } }), '0o 1o', '+2new'],
    ['maxUnavailable 2 updates two pods at a time', statefulSet(4, withMaxUnavailable(2)), '0o 1o 2o 3o', '-3 -2'],
    [
      'an unready pod counts against maxUnavailable',
      statefulSet(4, { ...withMaxUnavailable(2), ...parallel }),
      '0o 1o 2o 3r',
      '-2'
    ],
    ['maxUnavailable can be a percentage', statefulSet(4, withMaxUnavailable('60%')), '0o 1o 2o 3o', '-3 -2'],
    ['a small percentage still allows one pod', statefulSet(4, withMaxUnavailable('10%')), '0o 1o 2o 3o', '-3'],
    ['maxUnavailable respects the partition', statefulSet(4, withMaxUnavailable(3, 3)), '0o 1o 2o 3o', '-3'],
    ['the OnDelete strategy deletes no pod', statefulSet(2, { updateStrategy: { type: 'OnDelete' } }), '0o 1o', ''],
    [
      'the OnDelete strategy recreates a deleted pod with the new revision',
      statefulSet(2, { updateStrategy: { type: 'OnDelete' } }),
      '0o',
      '+1new'
    ],
    ['the Parallel policy still updates one pod at a time', statefulSet(3, parallel), '0o 1o 2o', '-2'],
    ['the next pod waits for minReadySeconds', statefulSet(2, { minReadySeconds: 100 }), '0', ''],
    [
      'a terminating set creates no pods',
      { ...statefulSet(3), metadata: { ...statefulSet(3).metadata, deletionTimestamp: 'now' } },
      '0',
      ''
    ]
  ]
  for (const [title, input, pods, want] of table) {
    const steps = planSteps(view(input, pods))
      .flat()
      .map(step => {
        const ordinal = step.pod.metadata.name?.slice(4)
        return step.do === 'create'
          ? `+${ordinal}${step.pod.metadata.labels?.['controller-revision-hash']}`
          : `${step.do === 'claim' ? '?' : '-'}${ordinal}`
      })
    t.equal(steps.join(' '), want, title)
  }
  t.strictSame(
    planSteps(view(statefulSet(1), ''), { hasStaleClaim: () => true, hasWrongOwners: () => false }).flat(),
    [],
    'no pod is created while a claim of the previous pod is still being deleted'
  )
})

t.test('the status of a StatefulSet counts the pods of each revision', async t => {
  const rolling = { currentRevision: 'old', updateRevision: 'new' }
  const table: [pods: string, status: object][] = [
    [
      '0o 1o 2r',
      { ...rolling, replicas: 3, readyReplicas: 2, availableReplicas: 2, currentReplicas: 2, updatedReplicas: 1 }
    ],
    ['0o 1od 2', { ...rolling, replicas: 3, readyReplicas: 3, currentReplicas: 1, updatedReplicas: 1 }],
    [
      '0 1 2',
      { currentRevision: 'new', updateRevision: 'new', currentReplicas: 3, updatedReplicas: 3, observedGeneration: 2 }
    ]
  ]
  for (const [pods, want] of table)
    t.hasStrict(calculateStatefulSetStatus(view(statefulSet(3), pods), undefined), want, pods)
})

const claimTemplate = {
  apiVersion: 'v1',
  kind: 'PersistentVolumeClaim',
  metadata: { name: 'data' },
  spec: {}
} as PersistentVolumeClaim

t.test('a StatefulSet pod gets its name, hostname, labels and claims from its ordinal', async t => {
  const input = statefulSet(2, { volumeClaimTemplates: [claimTemplate] })
  const newPod = buildStatefulPod(input, 1, revision('new', 1))
  t.hasStrict(newPod, {
    metadata: {
      name: 'web-1',
      labels: { app: 'web', 'apps.kubernetes.io/pod-index': '1', 'controller-revision-hash': 'new' },
      ownerReferences: [{ kind: 'StatefulSet' }]
    },
    spec: {
      hostname: 'web-1',
      subdomain: 'svc',
      volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'data-web-1' } }]
    }
  })
  const stored = { ...parsePods('1')[0], ...newPod } as Pod
  t.equal(withIdentityAndStorage(stored, input), stored)
  const renamed = { ...stored, metadata: { ...stored.metadata, labels: {} } }
  t.hasStrict(withIdentityAndStorage(renamed, input).metadata.labels, { 'statefulset.kubernetes.io/pod-name': 'web-1' })
  for (const [name, ordinal] of [
    ['web-0', 0],
    ['web-12', 12],
    ['web', undefined],
    ['web-x', undefined],
    ['webs-1', undefined]
  ] as const) {
    // biome-ignore format: a table
    t.equal(ordinalOf(pod(name), input), ordinal, name)
  }
})

t.test('the retention policy decides whether the set or the pod owns a claim', async t => {
  const owners = {
    s: 'StatefulSet web uid-web',
    p: 'Pod web-1 uid-web-1',
    x: 'Other x uid-x',
    q: 'Pod web-1 uid-before'
  }
  const references = (text: string) =>
    [...text].map(letter => {
      const [kind = '', name = '', uid = ''] = owners[letter as keyof typeof owners].split(' ')
      return {
        apiVersion: kind === 'Pod' ? 'v1' : 'apps/v1',
        kind,
        name,
        uid,
        controller: true,
        blockOwnerDeletion: true
      }
    })
  const table: [
    whenDeleted: string,
    whenScaled: string,
    replicas: number,
    before: string,
    after: string | undefined
  ][] = [
    ['Retain', 'Retain', 2, '', undefined],
    ['Retain', 'Retain', 2, 's', ''],
    ['Delete', 'Retain', 2, '', 's'],
    ['Delete', 'Retain', 1, 's', undefined],
    ['Retain', 'Delete', 2, '', undefined],
    ['Retain', 'Delete', 1, '', 'p'],
    ['Retain', 'Delete', 2, 'p', ''],
    ['Delete', 'Delete', 2, 'p', 's'],
    ['Delete', 'Delete', 1, 's', 'p'],
    ['Delete', 'Delete', 1, 'x', undefined],
    ['Delete', 'Delete', 1, 'xs', 'x'],
    ['Delete', 'Delete', 1, 'q', undefined]
  ]
  for (const [whenDeleted, whenScaled, replicas, before, after] of table) {
    const input = statefulSet(replicas, {
      volumeClaimTemplates: [claimTemplate],
      persistentVolumeClaimRetentionPolicy: { whenDeleted, whenScaled }
    })
    const claim = { ...claimTemplate, metadata: { name: 'data-web-1', ownerReferences: references(before) } }
    const actual = desiredClaimOwners(claim, input, pod('web-1'))
    t.strictSame(
      actual,
      after === undefined ? undefined : references(after),
      `whenDeleted ${whenDeleted}, whenScaled ${whenScaled}, ${replicas} replicas, previous owners "${before}"`
    )
    t.equal(hasConflictingController(claim, input, 'web-1'), before.includes('x'))
  }
  const scaled = statefulSet(2, {
    volumeClaimTemplates: [claimTemplate],
    persistentVolumeClaimRetentionPolicy: { whenScaled: 'Delete' }
  })
  const [first] = claimsOf(scaled, 1)
  t.hasStrict(first?.claim.metadata, { name: 'data-web-1', namespace: 'default', labels: { app: 'web' } })
  t.ok(isStaleClaim({ ...claimTemplate, metadata: { name: 'c', ownerReferences: references('q') } }, scaled, 'web-1'))
})

t.test('StatefulSet events have the expected reasons and messages', async t => {
  const table: [StatefulSetAction, reason: string, message: string][] = [
    [{ verb: 'create', pod: 'web-0' }, 'SuccessfulCreate', 'create Pod web-0 in StatefulSet web successful'],
    [
      { verb: 'delete', pod: 'web-0', error: 'no' },
      'FailedDelete',
      'delete Pod web-0 in StatefulSet web failed error: no'
    ],
    [
      { verb: 'create', pod: 'web-0', claim: 'c' },
      'SuccessfulCreate',
      'create Claim c Pod web-0 in StatefulSet web success'
    ],
    [
      { verb: 'create', pod: 'web-0', claim: 'c', error: 'no' },
      'FailedCreate',
      'create Claim c for Pod web-0 in StatefulSet web failed error: no'
    ]
  ]
  for (const [action, reason, message] of table)
    t.hasStrict(buildActionEvent(statefulSet(1), action), { reason, message })
  t.strictSame([joinErrors([]), joinErrors(['a']), joinErrors(['a', 'b', 'a'])], [undefined, 'a', '[a, b]'])
})

t.test('a ControllerRevision is reused for an equal template, and pruned beyond the history limit', async t => {
  const table: [revisions: ControllerRevision[], same: string | undefined, number: number][] = [
    [[], undefined, 1],
    [[revision('a', 1, 'new')], 'a', 1],
    [[revision('a', 1, 'other')], undefined, 2],
    [[revision('a', 1, 'new'), revision('b', 4, 'other')], 'a', 5]
  ]
  for (const [revisions, same, number] of table) {
    const plan = planRevision(template('new'), revisions)
    t.strictSame([plan.matching?.metadata.name, plan.number], [same, number])
  }
  const old = ['a', 'b', 'c'].map((name, index) => revision(name, index))
  const surplus = (limit: number) =>
    surplusRevisions(statefulSet(1, { revisionHistoryLimit: limit }), old, candidate => candidate.metadata.name === 'b')
  // biome-ignore format: one thought
  t.strictSame([0, 1, 2, 3, -1].map(limit => surplus(limit).map(({ metadata }) => metadata.name).join('')), ['ac', 'ac', 'a', '', ''])
})

t.test('a StatefulSet names the pod that blocks its scale-down, and respects its partition', async t => {
  const holdOf = (snapshot: StatefulSetSnapshot) => holdOfStatefulSet(snapshot, () => undefined)?.text
  t.equal(holdOf(view(statefulSet(1), '0 1r 2r')), 'does not scale {} down until pod web-1 is ready')
  const partitioned = statefulSet(2, { updateStrategy: { type: 'RollingUpdate', rollingUpdate: { partition: 1 } } })
  t.match(
    holdOf({ ...view(partitioned, '0or 1'), current: revision('middle', 1) }),
    'That pod has an earlier template, and is replaced only if you delete it'
  )
})

t.test('a pod that is released because of its name is not said to have the wrong labels', async t => {
  t.equal(explainRelease(statefulSet(1), pod('stray')).reason, 'its name was not that of a replica of StatefulSet web')
})
