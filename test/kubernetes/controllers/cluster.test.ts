import t from 'tap'
import { resources } from '../../../lib/kubernetes/client/index.js'
import type { Instance } from '../../../lib/kubernetes/controllers/cloud/cloud-node.js'
import { planNetworkPolicies } from '../../../lib/kubernetes/controllers/network-policy/network-policy-plan.js'
import type { ClusterRole, Deployment, Event, Node, Pod, PolicyRule, Service } from '../../../lib/kubernetes/kinds/index.js'
import { providedAddress, uninitializedTaint } from '../../../lib/kubernetes/names/index.js'
import type { Actor, Ref } from '../../../lib/runtime/actor/index.js'
import { integerBelow } from '../../../lib/runtime/std/index.js'
import { Cluster, setImage } from './cluster.js'
import type { FakeNodeProtocol } from './fake-node.js'

t.test('a silent node becomes Unknown within one check after its grace period', async t => {
  const cluster = new Cluster({ seed: 8 })
  const { world } = cluster
  world.run(world.nowMs + 30_000)
  const lease = () => cluster.all(resources.leases).find(({ metadata }) => metadata.name === 'n1')?.metadata.resourceVersion
  const before = lease()
  cluster.until('a heartbeat', () => lease() !== before)
  world.client.tell('worker/node' as Ref<FakeNodeProtocol>, 'silence', ['n1'])
  const isUnknown = ({ status }: Node): boolean => status?.conditions?.[0]?.status === 'Unknown'
  const lostMs = cluster.until('Unknown', () => cluster.all<Node>(resources.nodes).some(isUnknown), 120_000)
  t.ok(lostMs >= 49_900 && lostMs <= 55_100, `${lostMs} ms of virtual time`)
})

// Its pods are marked not ready once, as upstream does: marked at each change, they set a living kubelet and the controller against each
// other, 7,900 writes a minute.
t.test('a silent node: Unknown, tainted, its pods unready, then evicted; all of it undone when it is back', async t => {
  const cluster = new Cluster({ seed: 8 })
  const { world } = cluster
  const toleration = (key: string) => ({ key, operator: 'Exists', effect: 'NoExecute', tolerationSeconds: 30 })
  const base = cluster.deployment('web')
  const tolerations = [toleration('node.kubernetes.io/unreachable'), toleration('node.kubernetes.io/not-ready')]
  cluster.create({
    ...base,
    spec: { ...base.spec, template: { ...base.spec.template, spec: { ...base.spec.template.spec, tolerations } } }
  })
  cluster.until('rolled out', () => cluster.complete('web'))
  const node = (name = 'n1'): Node | undefined => cluster.all<Node>(resources.nodes).find(({ metadata }) => metadata.name === name)
  const ready = (): string | undefined => node()?.status?.conditions?.find(({ type }) => type === 'Ready')?.status
  const on = (name: string): Pod[] => cluster.all<Pod>(resources.pods).filter(({ spec }) => spec.nodeName === name)
  t.equal(on('n1').length, 1)
  const silence = (names: string[]): void => world.client.tell('worker/node' as Ref<FakeNodeProtocol>, 'silence', names)
  world.run(world.nowMs + 30_000)
  silence(['n1'])
  const lostMs = cluster.until('Unknown', () => ready() === 'Unknown', 120_000)
  t.ok(lostMs >= 40_000 && lostMs <= 60_100, `grace period after its last heartbeat: ${lostMs} ms`)
  cluster.until(
    'tainted',
    () => (node()?.spec?.taints ?? []).some(({ effect, key }) => effect === 'NoExecute' && key === 'node.kubernetes.io/unreachable'),
    1000
  )
  cluster.until(
    'its pod is not ready',
    () => on('n1').every(({ status }) => status?.conditions?.every(({ status: is }) => is !== 'True') === true),
    1000
  )
  const told = (): number => cluster.history.events.filter(({ collection }) => collection === '/pods').length
  const before = told()
  const [lost] = on('n1')
  cluster.call(client =>
    client.patch(
      resources.pods,
      lost?.metadata ?? {},
      { status: { conditions: [{ type: 'Ready', status: 'True' }] } },
      { subresource: 'status' }
    )
  )
  world.run(world.nowMs + 10_000)
  t.equal(told(), before + 1, 'a kubelet that says otherwise is not contradicted again and again')
  const evictedMs = cluster.until('evicted', () => on('n1').every(({ metadata }) => metadata.deletionTimestamp !== undefined), 60_000)
  t.ok(evictedMs >= 18_000 && evictedMs <= 21_000, `after tolerationSeconds of the cluster's clock: ${evictedMs} ms`)
  t.hasStrict(
    on('n1')[0]?.status?.conditions?.find(({ type }) => type === 'DisruptionTarget'),
    { status: 'True', reason: 'DeletionByTaintManager' }
  )
  world.run(world.nowMs + 1000)
  const evictions = cluster.all<Event>(resources.events).filter(({ reason }) => reason === 'TaintManagerEviction')
  t.strictSame(
    evictions.map(({ count, message }) => `${count} ${message}`),
    [`1 Marking for deletion Pod default/${lost?.metadata.name}`]
  )
  cluster.until('replaced elsewhere', () => on('n2').length + on('n3').length === 3 && cluster.complete('web'))
  silence([])
  cluster.until('Ready again, without taints', () => ready() === 'True' && (node()?.spec?.taints ?? []).length === 0)
  cluster.until('its old pod ends', () => on('n1').length === 0)
  const events = cluster.all<Event>(resources.events).map(({ reason, message }) => `${reason}: ${message}`)
  t.ok(events.includes('RegisteredNode: Node n1 event: Registered Node n1 in Controller'))

  cluster.call(client => client.patch(resources.nodes, { name: 'n2' }, { spec: { unschedulable: true } }))
  cluster.until(
    'cordon',
    () => (node('n2')?.spec?.taints ?? []).some(({ key, effect }) => key === 'node.kubernetes.io/unschedulable' && effect === 'NoSchedule'),
    1000
  )
})

t.test('no eviction while every node is silent; eviction is by the cluster clock', async t => {
  const cluster = new Cluster({ seed: 9 })
  const { world } = cluster
  cluster.create(cluster.deployment('web'))
  cluster.until('rolled out', () => cluster.complete('web'))
  const silence = (names: string[]): void => world.client.tell('worker/node' as Ref<FakeNodeProtocol>, 'silence', names)
  const evicted = (): number => cluster.all<Pod>(resources.pods).filter(({ metadata }) => metadata.deletionTimestamp !== undefined).length
  silence(['n1', 'n2', 'n3'])
  world.run(world.nowMs + 400_000)
  t.equal(evicted(), 0)
  const executes = cluster
    .all<Node>(resources.nodes)
    .flatMap(({ spec }) => spec?.taints ?? [])
    .filter(({ effect }) => effect === 'NoExecute')
  t.equal(executes.length, 0)
  silence(['n1'])
  const fromMs = world.nowMs
  world.scaleCluster(60)
  cluster.until('evicted', () => evicted() === 1, 20_000)
  t.ok(world.nowMs - fromMs < 5000, `${world.nowMs - fromMs} ms of real time`)
})

t.test('a cloud says where a node is, that it is off, and that it is gone', async t => {
  const cluster = new Cluster({ seed: 23, manager: { options: { cloud: { zones: { far: 'a' } } } } })
  let states: readonly string[] = ['up']
  const machine: Actor<Instance> = {
    name: 'machine',
    init: () => undefined,
    on: { children: () => states.map(state => ({ state })) }
  }
  cluster.world.start('root/far', machine, undefined)
  const node = () => cluster.all<Node>(resources.nodes).find(({ metadata }) => metadata.name === 'far')
  const taints = () => node()?.spec?.taints?.map(({ key }) => key.replace(/^.*\//, '')) ?? []
  const says = (status: string): unknown => {
    const conditions = [{ type: 'Ready', status, lastHeartbeatTime: String(cluster.world.nowMs) }]
    return cluster.call(client => client.patch(resources.nodes, { name: 'far' }, { status: { conditions } }, { subresource: 'status' }))
  }
  const own = { key: 'team', effect: 'NoSchedule' }
  const metadata = { name: 'far', annotations: { [providedAddress]: '10.0.0.1' } }
  cluster.call(client => client.create(resources.nodes, { metadata, spec: { taints: [own, uninitializedTaint] } }))
  cluster.until('its zone is known', () => node()?.metadata.labels?.['topology.kubernetes.io/zone'] === 'a')
  t.hasStrict(node()?.spec, { providerID: 'kabuki://a/far' })
  t.notOk(taints().includes('uninitialized'))
  says('False')
  cluster.until('it is looked up', () => taints().includes('not-ready'))
  cluster.world.run(cluster.world.nowMs + 10_000)
  t.notOk(taints().includes('shutdown'), 'it runs')
  states = ['held', 'held']
  cluster.until('it is off', () => taints().includes('shutdown'))
  says('True')
  cluster.until('it is back', () => taints().join() === 'team')
  states = []
  says('False')
  cluster.until('it is gone', () => node() === undefined)
})

t.test('a namespace has an account and the authority of the API, whoever takes them away', async t => {
  const cluster = new Cluster({ seed: 5, manager: { options: { rootCaPem: 'PEM' } } })
  const key = { namespace: 'default', name: 'kube-root-ca.crt' }
  const isThere = (): boolean => cluster.all(resources.configMaps).filter(({ data }) => data?.['ca.crt'] === 'PEM').length === 3
  cluster.until('each has it', isThere)
  cluster.call(client => client.delete(resources.configMaps, key))
  cluster.until('it is back', isThere)
  cluster.call(client => client.patch(resources.configMaps, key, { data: { 'ca.crt': 'mine' } }))
  cluster.until('it is right again', isThere)
  t.equal(cluster.all(resources.serviceAccounts).length, 3)
})

t.test('a ClusterRole gathers the rules of those it selects, and loses those that go', async t => {
  const cluster = new Cluster({ seed: 23 })
  const key = 'example.com/to-gather'
  const rule = (resource: string): PolicyRule => ({ apiGroups: [''], resources: [resource], verbs: ['get'] })
  const make = (name: string, more: Partial<ClusterRole>, gathered = true): unknown =>
    cluster.call(client =>
      client.create(resources.clusterRoles, { metadata: { name, ...(gathered ? { labels: { [key]: 'yes' } } : {}) }, ...more })
    )
  make('b', { rules: [rule('pods'), rule('nodes')] })
  make('all', { aggregationRule: { clusterRoleSelectors: [{ matchLabels: { [key]: 'yes' } }] }, rules: [] })
  make('a', { rules: [rule('secrets'), rule('nodes')] })
  make('other', { rules: [rule('events')] }, false)
  const gathered = (): string =>
    cluster
      .all<ClusterRole>(resources.clusterRoles)
      .find(({ metadata }) => metadata.name === 'all')
      ?.rules?.flatMap(({ resources: names }) => names)
      .join() ?? ''
  cluster.until('they are gathered, each once, by name', () => gathered() === 'secrets,nodes,pods')
  cluster.call(client => client.delete(resources.clusterRoles, { name: 'a' }))
  cluster.until('one has gone', () => gathered() === 'pods,nodes')
  t.pass()
})

t.test('a manager notices what changed while none ran, also where nothing is left to see', async t => {
  const fences = []
  const fabric = { name: 'fabric', init: () => ({}), on: { fence: (_ctx, _state, told) => void fences.push(told) } }
  const manager = { options: { fabric: 'net/fabric' } }
  const cluster = new Cluster({ seed: 24, manager })
  const { world } = cluster
  world.start('net/fabric', fabric, {})
  const key = 'rbac.authorization.k8s.io/aggregate-to-view'
  const isDefault = { 'kubernetes.io/bootstrapping': 'rbac-defaults' }
  const rules = [{ apiGroups: [''], resources: ['pods'], verbs: ['get'] }]
  const policy = { namespace: 'default', name: 'closed' }
  cluster.call(function* (client) {
    const aggregationRule = { clusterRoleSelectors: [{ matchLabels: { [key]: 'true' } }] }
    yield* client.create(resources.clusterRoles, { metadata: { name: 'view', labels: isDefault }, aggregationRule })
    yield* client.create(resources.clusterRoles, { metadata: { name: 'more', labels: { [key]: 'true' } }, rules })
    yield* client.create(resources.networkPolicies, { metadata: policy, spec: { podSelector: {} } })
  })
  const gathered = (): number => cluster.all<ClusterRole>(resources.clusterRoles).find(role => role.aggregationRule)?.rules?.length ?? 0
  cluster.until('rights are gathered and pods fenced', () => gathered() === 1 && fences.length > 0)
  world.killThread('control-0/controller-manager')
  cluster.call(function* (client) {
    yield* client.delete(resources.clusterRoles, { name: 'more' })
    yield* client.delete(resources.networkPolicies, policy)
  })
  const told = fences.length
  world.restart(() => true)
  cluster.until('nobody keeps the rights, and no fence stands', () => gathered() === 0 && fences.length > told)
  t.strictSame(fences.at(-1), planNetworkPolicies({ policies: [], pods: [], namespaces: [], services: [], slices: [] }))
})

t.test('load balancers that are asked for at once: each has its own address, of each of its families', async t => {
  const manager = { options: { balancerPrefixes: ['127.9.255', 'fd00::'] } }
  const cluster = new Cluster({ seed: 25, manager })
  cluster.world.killThread('control-0/controller-manager')
  cluster.call(function* (client) {
    for (const [name, ipFamilies] of Object.entries({ a: ['IPv4'], b: ['IPv4'], c: ['IPv6', 'IPv4'], d: ['IPv6'] })) {
      const metadata = { namespace: 'default', name }
      yield* client.create(resources.services, { metadata, spec: { type: 'LoadBalancer', ipFamilies, ports: [{ port: 80 }] } })
    }
  })
  cluster.world.restart(() => true)
  const addresses = (): string[] =>
    cluster.all<Service>(resources.services).flatMap(({ status }) => (status?.loadBalancer?.ingress ?? []).map(({ ip }) => ip ?? ''))
  cluster.until('all have theirs', () => addresses().length === 5)
  t.strictSame(addresses().sort(), ['127.9.255.2', '127.9.255.3', '127.9.255.4', 'fd00::2', 'fd00::3'])
})

t.test('two managers: one leads; when it dies the other takes over and finishes the work', async t => {
  const cluster = new Cluster({ seed: 10, managers: 2 })
  const { world } = cluster
  const leads = (machine: string): boolean => world.lives(`${machine}/serviceaccount-controller`)
  const [first, second] = leads('control-0') ? ['control-0', 'control-1'] : ['control-1', 'control-0']
  t.notOk(leads(second))
  cluster.create(cluster.deployment('web'))
  cluster.until('rolled out', () => cluster.complete('web'))
  world.killThread(`${first}/controller-manager`)
  cluster.until('its controllers end with it', () => !leads(first) && !world.lives(`${first}/replicaset-controller`), 1000)
  cluster.patch('web', { replicas: 5 })
  const tookMs = cluster.until('the other takes over', () => cluster.complete('web'), 60_000)
  t.ok(tookMs > 10_000 && tookMs < 20_000, `after the lease ran out: ${tookMs} ms`)
  t.ok(leads(second))
  world.restart(() => true)
  world.run(world.nowMs + 5000)
  world.stop(`${second}/controller-manager`, 'test')
  cluster.patch('web', { replicas: 2 })
  const cleanMs = cluster.until('a clean handover', () => cluster.complete('web'), 60_000)
  t.ok(cleanMs < 500, `${cleanMs} ms`)
})

t.test('whatever dies, in the end there is what was asked for, and nothing else', async t => {
  for (let seed = 200; seed < 206; seed++) {
    const cluster = new Cluster({ seed, managers: 2, node: { readyMs: 30 } })
    const { world } = cluster
    const { random } = world
    for (const name of ['a', 'b', 'c']) cluster.create(cluster.deployment(name, { replicas: 1 + integerBelow(random, 5) }))
    for (let round = 0; round < 25; round++) {
      const name = ['a', 'b', 'c'][integerBelow(random, 3)] as string
      cluster.patch(name, random() < 0.5 ? { replicas: integerBelow(random, 8) } : setImage(name, `v${integerBelow(random, 3)}`))
      const victims = [...world.addresses()].filter(address => address.startsWith('control-') && !address.includes(':'))
      const victim = victims[integerBelow(random, victims.length)] as string
      if (random() < 0.7) world.killThread(victim)
      world.run(world.nowMs + integerBelow(random, 800))
      if (random() < 0.1) cluster.history.compact()
      world.restart(() => true)
      world.run(world.nowMs + 30)
    }
    for (const name of ['a', 'b', 'c']) cluster.until(`seed ${seed}: ${name}`, () => cluster.complete(name), 120_000)
    cluster.until(
      `seed ${seed}: exactly the pods asked for`,
      () => {
        const wanted = cluster
          .all<Deployment>(resources.deployments)
          .map(({ metadata, spec }) => `${metadata.name}/${spec.template.spec.containers[0]?.image}x${spec.replicas}`)
        const found = cluster.all<Deployment>(resources.deployments).map(({ metadata, spec }) => {
          const pods = cluster.all<Pod>(resources.pods).filter(one => one.metadata.labels?.app === metadata.name)
          const image = spec.template.spec.containers[0]?.image
          return pods.every(one => one.spec.containers[0]?.image === image) ? `${metadata.name}/${image}x${pods.length}` : 'mixed'
        })
        return wanted.join() === found.join()
      },
      120_000
    )
    t.pass(`seed ${seed}`)
  }
})
