// Tests which gaps an export has, and which answers they withhold after what has happened in a run.

import t from 'tap'
import { findGaps, withhold } from '../../../../../lib/tools/chaos/gaps/index.js'
import { beforeRunMs, PodTracker } from '../../../../../lib/tools/chaos/losses/index.js'
import { exportOf, podsOf, statefulSetOf, zonedNode } from '../../exports/exported-objects.js'
import { service } from '../scenarios/manifests.js'

const nodes = [zonedNode('a1'), zonedNode('b1')]
const web = podsOf('web', ['a1', 'b1'])
const db = podsOf('db', ['a1'], { kind: 'StatefulSet' })
const withClaim = podsOf('files', ['a1'], { volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }] })
const operatorOwner = { apiVersion: 'example.com/v1', kind: 'Database', name: 'db', uid: 'x', controller: true }
const managedSet = statefulSetOf(db)
managedSet.metadata.ownerReferences = [operatorOwner]
const controlPlane = ['a2', 'a3', 'b2'].map(name => zonedNode(name, { 'node-role.kubernetes.io/control-plane': '' }))
const autoscaled = zonedNode('c1', { 'karpenter.sh/nodepool': 'main' })
const webhook = (failurePolicy, resources = ['pods']) => [
  ...podsOf('hook', ['a1']),
  service('hook'),
  {
    apiVersion: 'admissionregistration.k8s.io/v1',
    kind: 'ValidatingWebhookConfiguration',
    metadata: { name: 'policy' },
    webhooks: [
      {
        name: 'policy.example.com',
        failurePolicy,
        rules: [{ operations: ['CREATE'], resources }],
        clientConfig: { service: { namespace: 'default', name: 'hook' } }
      }
    ]
  }
]

const rejected = message => ({
  conditions: [{ type: 'PodScheduled', status: 'False', reason: 'Unschedulable', message }]
})
const newPod = status => ({ ...podsOf('web', [undefined, undefined, undefined])[2], status })
const preempted = { ...web[1], status: { conditions: [{ type: 'DisruptionTarget', reason: 'PreemptionByScheduler' }] } }

/** Each case has the objects besides `nodes` and `web`, what happens, and the workloads that each gap withholds. */
const cases = {
  'a complete export withholds nothing': [[...db, statefulSetOf(db)], { lost: ['a1'], hasDrained: true }, {}],
  'missing budgets withhold a whole drain': [[], { kinds: [], hasDrained: true }, { budgets: 'all' }],
  'missing budgets do not withhold a lost node': [[], { kinds: [], lost: ['a1'] }, {}],
  'missing budgets withhold the victims of preemption': [
    [],
    { kinds: [], changed: [preempted] },
    { budgets: ['deployment/web'] }
  ],
  'a rebuilt StatefulSet is withheld if it loses a pod': [db, { lost: ['a1'] }, { statefulsets: ['statefulset/db'] }],
  'a rebuilt StatefulSet is not withheld otherwise': [db, { lost: ['b1'] }, {}],
  'a rebuilt claim withholds its workload': [withClaim, { lost: ['a1'] }, { volumes: ['deployment/files'] }],
  'an operator withholds the workload that it owns': [
    [...db, managedSet],
    { lost: ['a1'] },
    { operator: ['statefulset/db'] }
  ],
  'another scheduler withholds its pods': [
    podsOf('batch', ['a1'], { schedulerName: 'other' }),
    { lost: ['a1'] },
    { scheduler: ['deployment/batch'] }
  ],
  'an autoscaler withholds a pod that lacks room': [
    [autoscaled],
    { lost: ['a1'], changed: [newPod(rejected('2 Insufficient cpu.'))] },
    { autoscaler: ['deployment/web'] }
  ],
  'an autoscaler cannot help a pod whose volume is in a lost zone': [
    [autoscaled],
    {
      lost: ['a1'],
      hasLostZone: true,
      changed: [newPod(rejected("2 zonedNode(s) didn't match PersistentVolume's node affinity."))]
    },
    {}
  ],
  'an autoscaler withholds nothing while there is room': [[autoscaled], { lost: ['a1'] }, {}],
  'a control plane without its quorum withholds the run': [
    controlPlane,
    { lost: ['a2', 'a3'] },
    { 'control-plane': 'all' }
  ],
  'a control plane that keeps its quorum withholds nothing': [controlPlane, { lost: ['b2'] }, {}],
  'a webhook that is down withholds all that need a new pod': [
    webhook('Fail'),
    { lost: ['a1'] },
    { 'webhook:policy.example.com': ['deployment/hook', 'deployment/web'] }
  ],
  'a webhook that is up withholds nothing': [webhook('Fail'), { lost: ['b1'] }, {}],
  'a webhook whose failure is ignored withholds nothing': [webhook('Ignore'), { lost: ['a1'] }, {}],
  'a webhook for other kinds withholds nothing': [webhook('Fail', ['secrets']), { lost: ['a1'] }, {}]
}

for (const [title, [objects, { kinds, lost = [], changed = [], ...facts }, expected]] of Object.entries(cases))
  t.test(title, async t => {
    const cluster = exportOf([...nodes, ...web, ...objects], kinds)
    const tracker = new PodTracker()
    const pods = cluster.objects.filter(({ kind }) => kind === 'Pod')
    tracker.recordAll(beforeRunMs, pods)
    for (const pod of pods) if (lost.includes(pod.spec.nodeName)) tracker.record(50, { ...pod, status: {} }, false)
    for (const pod of changed) tracker.record(60, pod, false)
    const failedAtMs = new Map(lost.map(name => [name, 10]))
    const withheld = withhold(findGaps(cluster), {
      outages: [new Set(lost)],
      failedAtMs,
      records: tracker.all,
      ...facts
    })
    t.strictSame(Object.fromEntries(withheld.map(({ id, workloads = 'all' }) => [id, workloads])), expected)
  })
