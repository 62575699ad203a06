// Tests `kabuki why --effects`. An observer that knows nothing of the history watches a run with the action and one
// without it, and the answer must list exactly the changes that only the first run has.

import t from 'tap'
import { ApiClient, Informer, resources } from '../../../../lib/kubernetes/client/index.js'
import { answerEffects, History } from '../../../../lib/observability/history/why/index.js'
import { conditionOf, inDefault } from '../../../simulation/simulated-cluster.js'
import { isLong } from '../../../support/long.js'
import { ExplainedCluster } from './explained-cluster.js'
import { apps, templateOf } from './workload-cluster.js'

const seeds = Array.from({ length: isLong ? 10 : 2 }, (_, index) => index + 1)

function deploy(cluster, namespace, name, replicas, spec = {}) {
  cluster.request('POST', `/apis/apps/v1/namespaces/${namespace}/deployments`, {
    metadata: { name },
    spec: { replicas, selector: { matchLabels: { app: name } }, template: templateOf(name, {}, spec) }
  })
}

function startCluster(seed, options = {}) {
  const cluster = new ExplainedCluster({ nodes: 3, stores: 1, nodeGraceMs: 20_000, ...options }, seed)
  const key = 'node.kubernetes.io/unreachable'
  const tolerations = [{ key, operator: 'Exists', effect: 'NoExecute', tolerationSeconds: 10 }]
  cluster.request('POST', '/api/v1/namespaces', { metadata: { name: 'shop' } })
  cluster.request('POST', `${inDefault}/services`, {
    metadata: { name: 'policy' },
    spec: { selector: { app: 'policy' }, ports: [{ port: 443 }] }
  })
  deploy(cluster, 'default', 'web', 9, { tolerations })
  deploy(cluster, 'shop', 'cart', 2, { nodeName: 'worker-2' })
  deploy(cluster, 'default', 'policy', 1, { nodeName: 'worker-3' })
  deploy(cluster, 'kube-public', 'bystander', 1, { nodeName: 'worker-3' })
  cluster.wait(10)
  return cluster
}

/** What a user would notice about each kind. */
const summaries = {
  pods: ({ metadata, spec, ...pod }) => [metadata.deletionTimestamp, spec.nodeName, conditionOf(pod, 'Ready')],
  nodes: node => [conditionOf(node, 'Ready')],
  namespaces: ({ metadata }) => [metadata.deletionTimestamp],
  replicaSets: ({ spec }) => [spec.replicas],
  deployments: deployment => [deployment.metadata.generation, conditionOf(deployment, 'Available')],
  leases: ({ spec }) => [spec.holderIdentity]
}
const observedKinds = /^(Pod|Node|Namespace|ReplicaSet\.apps|Deployment\.apps|Lease\.coordination\.k8s\.io)\//

/** Returns the names of the objects that change from now on. */
function observe(cluster): Set<string> {
  const changed = new Set<string>()
  cluster.world.client.run(function* (ctx) {
    const client = new ApiClient(ctx, { apiservers: ['control-0/apiserver'], skipsBackOff: true })
    for (const [plural, summarize] of Object.entries<any>(summaries)) {
      const { kind, group } = resources[plural]
      const see = ({ metadata }) =>
        changed.add(`${group ? `${kind}.${group}` : kind}/${metadata.namespace ?? ''}/${metadata.name}`)
      const update = (before, after) => summarize(before).join() !== summarize(after).join() && see(after)
      const informer = new Informer(ctx, client, { resource: resources[plural] })
      informer.addHandler({ add: see, update, delete: see })
      informer.start()
    }
    yield* []
  })
  cluster.wait(2)
  changed.clear()
  return changed
}

const flatten = effects => effects.flatMap(effect => [effect, ...flatten(effect.effects)])
const objectsOf = ({ origins }): string[] => [...new Set<string>(flatten(origins).flatMap(({ objects }) => objects))]
const scale = (cluster, path, replicas) => cluster.request('PATCH', path, { spec: { replicas } })
const fault = (action, target, options) => cluster => cluster.inject(action, target, { id: 'it', ...options })

function assertOneScreen(t, text) {
  const lines = text.split('\n')
  t.ok(lines.length <= 22 && lines.every(line => line.length <= 80), 'the answer fits one screen', { text })
}

const cases = {
  'a dead node': { act: fault('kill', 'worker-1', { stayDown: true }), says: /deleted 3 pods on worker-1\./ },
  'a killed leader': {
    options: { schedulers: 2 },
    act: fault('kill', 'scheduler:leader', { stayDown: true }),
    says: /control-\d\/scheduler took Lease kube-scheduler/
  },
  'a harmless fault': { act: fault('slow', 'worker-1', { delayMs: 5 }), says: /no important change that followed/ },
  'a scale': {
    target: 'deploy/web',
    act: cluster => scale(cluster, `${apps}/deployments/web`, 15),
    says: /created 6 pods/
  },
  'a rollout': {
    target: 'deployment web',
    act: cluster =>
      cluster.request('PATCH', `${apps}/deployments/web`, { spec: { template: templateOf('web', { version: '2' }) } }),
    says: /from 9 to 0 in \d steps\..*deleted 9 pods/s
  },
  'a deletion of a namespace': {
    target: 'ns/shop',
    act: cluster => cluster.request('DELETE', '/api/v1/namespaces/shop'),
    says: /deleted 2 pods on worker-2.*removed Namespace shop/s
  }
}

for (const [title, { options, target = 'it', act, says }] of Object.entries<any>(cases))
  t.test(`the effects of ${title} are the changes that do not happen without it`, async t => {
    for (const seed of seeds) {
      const run = action => {
        const cluster = startCluster(seed, options)
        const changed = observe(cluster)
        action(cluster)
        cluster.wait(20)
        scale(cluster, '/apis/apps/v1/namespaces/kube-public/deployments/bystander', 2)
        cluster.wait(40)
        return { cluster, changed: [...changed] }
      }
      const { cluster, changed } = run(act)
      // The bystander's new pod may get another name in each run.
      const withoutSuffix = name => name.replace(/(?<=bystander).*/, '')
      const anyway = run(() => undefined).changed.map(withoutSuffix)
      const expected = changed.filter(name => !anyway.includes(withoutSuffix(name)))
      const answer = cluster.effects(target)
      t.ok(anyway.length > 0, 'something else happens at the same time')
      const listed = objectsOf(answer).filter(name => observedKinds.test(name))
      t.strictSame(listed.sort(), expected.sort(), `seed ${seed}`)
      t.match(answer.text.replace(/\n[ │]+/g, ' '), says)
      assertOneScreen(t, answer.text)
    }
  })

t.test('a paused webhook keeps pods from being created, and the answer says who waits', async t => {
  const run = isPaused => {
    const cluster = startCluster(1)
    const webhook = {
      name: 'policy.example.com',
      clientConfig: { service: { namespace: 'default', name: 'policy' } },
      rules: [{ apiGroups: [''], apiVersions: ['*'], operations: ['CREATE'], resources: ['pods'] }],
      admissionReviewVersions: ['v1'],
      sideEffects: 'None',
      timeoutSeconds: 1
    }
    const path = '/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations'
    cluster.request('POST', path, { metadata: { name: 'policy' }, webhooks: [webhook] })
    cluster.wait(2)
    if (isPaused) cluster.inject('pause', 'pod/app=policy', { id: 'it' })
    scale(cluster, `${apps}/deployments/web`, 10)
    cluster.wait(10)
    return { cluster, pods: cluster.get(`${inDefault}/pods?labelSelector=app%3Dweb`).items.length }
  }
  const { cluster, pods } = run(true)
  t.strictSame([pods, run(false).pods], [9, 10])
  const { waiting, text } = cluster.effects('it')
  t.match(waiting.map(wait => wait.text).join('\n'), /ReplicaSet web-\w+: .*policy\.example\.com/)
  assertOneScreen(t, text)
})

t.test('a node that died with many pods', async t => {
  const cluster = startCluster(1)
  deploy(cluster, 'default', 'many', 150)
  cluster.wait(20)
  cluster.inject('kill', 'worker-1', { stayDown: true })
  cluster.wait(400)
  const during = cluster.effects('kill-1')
  cluster.inject('heal', 'kill-1')
  cluster.wait(30)
  const answer = cluster.effects('kill-1')

  t.test('lists a pod exactly if `why` leads from one of its changes to the fault', async t => {
    const pods = [...new History(cluster.records).objects()].filter(name => name.startsWith('Pod/default/'))
    const leadsToFault = name => cluster.why(`pod/${name.split('/')[2]}`).faults.includes('kill-1')
    const listed = objectsOf(answer).filter(name => name.startsWith('Pod/'))
    t.ok(listed.length > 100)
    t.strictSame(listed.sort(), pods.filter(leadsToFault).sort())
  })

  t.test('says what waits while the fault is active, and when it ended', async t => {
    t.match(during.waiting, [{ text: /^worker-1: / }, { text: /^\d\d pods on worker-1: The pod stays Terminating/ }])
    t.match(answer.text, /^\S+ {2}You killed worker-1\. \(kill-1, until \S+\)\n/)
    t.strictSame(answer.waiting, [])
    t.strictSame(cluster.effects('kill-1', { at: '31s' }).origins[0].endedMs, undefined)
  })

  t.test('fits one screen', async t => {
    assertOneScreen(t, during.text)
    assertOneScreen(t, answer.text)
  })

  t.test('has the same effects if it is asked for by its name', async t => {
    t.strictSame(cluster.effects('worker-1').origins[0], answer.origins[0])
  })

  t.test('names its ID to someone who does not know it', async t => {
    for (const target of ['', 'kill-7'])
      t.throws(() => cluster.effects(target), /these faults:\n {2}kill-1 {2}\S+ {2}You killed worker-1\.$/)
    t.throws(() => cluster.why('kill-1'), /`kabuki why --effects kill-1`/)
  })

  t.test('warns if the record has dropped the changes after it', async t => {
    const kept = cluster.records.filter(({ entry, clusterMs }) => {
      return entry.type === 'fault' || clusterMs > answer.origins[0].timeMs + 100_000
    })
    const result: any = answerEffects(new History(kept), { target: 'kill-1' }, { components: [], nowMs: 0 })
    t.match(result.answer.text, /^The record has no changes before \S+, so effects may be missing\./)
    t.equal(answer.note, undefined)
  })
})

t.test('a store leader’s death leads to the election, and a follower’s to nothing', async t => {
  const cluster = new ExplainedCluster({ nodes: 1, stores: 3 })
  const leader = () => cluster.components.find(({ actor, isLeader }) => actor === 'store' && isLeader).address
  const first = leader()
  cluster.inject('kill', 'store:follower', { id: 'it' })
  cluster.wait(20)
  t.equal(leader(), first)
  t.strictSame(cluster.effects('it').origins[0].effects, [])
  cluster.inject('kill', 'store:leader', { id: 'it' })
  cluster.wait(20)
  const { origins, note } = cluster.effects('it')
  t.match(origins[0].effects.at(-1).text, `${leader()} became the leader`)
  t.equal(note, '2 faults have had this ID. This answer is about the last.')
})
