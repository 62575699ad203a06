import t from 'tap'
import { resources } from '../../../../lib/kubernetes/client/index.js'
import type { CloudInstance } from '../../../../lib/kubernetes/controllers/cloud/cloud-node.js'
import { planNetworkPolicies } from '../../../../lib/kubernetes/controllers/network-policy/compile-firewall-rules.js'
import type {
  ClusterRole,
  Deployment,
  Event,
  Node,
  Pod,
  PolicyRule,
  Service
} from '../../../../lib/kubernetes/kinds/index.js'
import { providedNodeIpAnnotation, uninitializedTaint } from '../../../../lib/kubernetes/names/index.js'
import type { Actor, Ref } from '../../../../lib/runtime/actor/index.js'
import { integerBelow } from '../../../../lib/runtime/std/index.js'
import { isLong } from '../../../support/long.js'
import type { FakeNodeProtocol } from './fake-node.js'
import { ControllerTestCluster, setImage } from './fixture-cluster.js'

t.test('a node becomes Unknown 50 to 55 seconds after its last heartbeat', async t => {
  const cluster = new ControllerTestCluster({ seed: 8 })
  const { world } = cluster
  world.run(world.nowMs + 30_000)
  const lease = () =>
    cluster.all(resources.leases).find(({ metadata }) => metadata.name === 'n1')?.metadata.resourceVersion
  const before = lease()
  cluster.until('the node renews its Lease', () => lease() !== before)
  world.client.tell('worker/node' as Ref<FakeNodeProtocol>, 'silence', ['n1'])
  const isUnknown = ({ status }: Node): boolean => status?.conditions?.[0]?.status === 'Unknown'
  const detectionMs = cluster.until('Unknown', () => cluster.all<Node>(resources.nodes).some(isUnknown), 120_000)
  t.ok(
    detectionMs >= 49_900 && detectionMs <= 55_100,
    `the node becomes Unknown after 50 to 55 s (${detectionMs} ms of virtual time)`
  )
})

// The controller marks the pods of a silent node as not ready only once, as upstream does. If it did so on every
// change, it would fight with a kubelet that is still running, at 7,900 writes a minute.
t.test(
  'a silent node is marked Unknown and tainted, its pods are evicted, and it recovers when heartbeats resume',
  async t => {
    const cluster = new ControllerTestCluster({ seed: 8 })
    const { world } = cluster
    const toleration = (key: string) => ({ key, operator: 'Exists', effect: 'NoExecute', tolerationSeconds: 30 })
    const base = cluster.deployment('web')
    const tolerations = [toleration('node.kubernetes.io/unreachable'), toleration('node.kubernetes.io/not-ready')]
    cluster.createDeployment({
      ...base,
      spec: { ...base.spec, template: { ...base.spec.template, spec: { ...base.spec.template.spec, tolerations } } }
    })
    cluster.until('rolled out', () => cluster.isRolledOut('web'))
    const node = (name = 'n1'): Node | undefined =>
      cluster.all<Node>(resources.nodes).find(({ metadata }) => metadata.name === name)
    const ready = (): string | undefined => node()?.status?.conditions?.find(({ type }) => type === 'Ready')?.status
    const podsOn = (name: string): Pod[] =>
      cluster.all<Pod>(resources.pods).filter(({ spec }) => spec.nodeName === name)
    t.equal(podsOn('n1').length, 1)
    const silence = (names: string[]): void =>
      world.client.tell('worker/node' as Ref<FakeNodeProtocol>, 'silence', names)
    world.run(world.nowMs + 30_000)
    silence(['n1'])
    const detectionMs = cluster.until('Unknown', () => ready() === 'Unknown', 120_000)
    t.ok(
      detectionMs >= 40_000 && detectionMs <= 60_100,
      `the node becomes Unknown one grace period after its last heartbeat (${detectionMs} ms)`
    )
    cluster.until(
      'tainted',
      () =>
        (node()?.spec?.taints ?? []).some(
          ({ effect, key }) => effect === 'NoExecute' && key === 'node.kubernetes.io/unreachable'
        ),
      1000
    )
    cluster.until(
      'the pod on the silent node is not ready',
      () =>
        podsOn('n1').every(
          ({ status }) =>
            status?.conditions?.every(({ status: conditionStatus }) => conditionStatus !== 'True') === true
        ),
      1000
    )
    const updateCount = (): number => cluster.history.events.filter(({ collection }) => collection === '/pods').length
    const before = updateCount()
    const [lostPod] = podsOn('n1')
    cluster.call(client =>
      client.patch(
        resources.pods,
        lostPod?.metadata ?? {},
        { status: { conditions: [{ type: 'Ready', status: 'True' }] } },
        { subresource: 'status' }
      )
    )
    world.run(world.nowMs + 10_000)
    t.equal(updateCount(), before + 1, 'the controller does not keep overwriting the readiness that a kubelet reports')
    const evictedMs = cluster.until(
      'evicted',
      () => podsOn('n1').every(({ metadata }) => metadata.deletionTimestamp !== undefined),
      60_000
    )
    t.ok(
      evictedMs >= 18_000 && evictedMs <= 21_000,
      `the pod is evicted after tolerationSeconds on the cluster clock (${evictedMs} ms)`
    )
    t.hasStrict(
      podsOn('n1')[0]?.status?.conditions?.find(({ type }) => type === 'DisruptionTarget'),
      { status: 'True', reason: 'DeletionByTaintManager' }
    )
    world.run(world.nowMs + 1000)
    const evictions = cluster.all<Event>(resources.events).filter(({ reason }) => reason === 'TaintManagerEviction')
    t.strictSame(
      evictions.map(({ count, message }) => `${count} ${message}`),
      [`1 Marking for deletion Pod default/${lostPod?.metadata.name}`]
    )
    cluster.until(
      'the pod is replaced on another node',
      () => podsOn('n2').length + podsOn('n3').length === 3 && cluster.isRolledOut('web')
    )
    silence([])
    cluster.until(
      'the node is Ready again and has no taints',
      () => ready() === 'True' && (node()?.spec?.taints ?? []).length === 0
    )
    cluster.until('the evicted pod is removed', () => podsOn('n1').length === 0)
    const events = cluster.all<Event>(resources.events).map(({ reason, message }) => `${reason}: ${message}`)
    t.ok(events.includes('RegisteredNode: Node n1 event: Registered Node n1 in Controller'))

    cluster.call(client => client.patch(resources.nodes, { name: 'n2' }, { spec: { unschedulable: true } }))
    cluster.until(
      'cordon',
      () =>
        (node('n2')?.spec?.taints ?? []).some(
          ({ key, effect }) => key === 'node.kubernetes.io/unschedulable' && effect === 'NoSchedule'
        ),
      1000
    )
  }
)

t.test('pod eviction pauses while all nodes are silent and resumes when some recover', async t => {
  const cluster = new ControllerTestCluster({ seed: 9 })
  const { world } = cluster
  cluster.createDeployment(cluster.deployment('web'))
  cluster.until('rolled out', () => cluster.isRolledOut('web'))
  const silence = (names: string[]): void => world.client.tell('worker/node' as Ref<FakeNodeProtocol>, 'silence', names)
  const evicted = (): number =>
    cluster.all<Pod>(resources.pods).filter(({ metadata }) => metadata.deletionTimestamp !== undefined).length
  silence(['n1', 'n2', 'n3'])
  world.run(world.nowMs + 400_000)
  t.equal(evicted(), 0)
  const noExecuteTaints = cluster
    .all<Node>(resources.nodes)
    .flatMap(({ spec }) => spec?.taints ?? [])
    .filter(({ effect }) => effect === 'NoExecute')
  t.equal(noExecuteTaints.length, 0)
  silence(['n1'])
  const fromMs = world.nowMs
  world.scaleCluster(60)
  cluster.until('evicted', () => evicted() === 1, 20_000)
  t.ok(
    world.nowMs - fromMs < 5000,
    `the faster cluster clock speeds up the eviction (${world.nowMs - fromMs} ms of real time)`
  )
})

t.test('failed taint writes to one node do not speed up the evictions from others', async t => {
  const cluster = new ControllerTestCluster({ seed: 9, node: { nodes: ['n1', 'n2', 'n3', 'n4', 'n5', 'n6'] } })
  const { world, history } = cluster
  const spec = { unschedulable: true, taints: [{ key: 'dedicated', effect: 'NoExecute' }] }
  const tainted = (): number =>
    cluster
      .all<Node>(resources.nodes)
      .filter(node => node.spec?.taints?.some(({ key, effect }) => effect === 'NoExecute' && key !== 'dedicated'))
      .length
  world.client.tell('worker/node' as Ref<FakeNodeProtocol>, 'silence', ['n1', 'n2'])
  cluster.until('one node is tainted', () => tainted() === 1, 120_000)
  let patches = 0
  history.intercept = ({ method, path }) =>
    method === 'PATCH' && path.includes('/nodes/n6') && patches++ > 0
      ? { status: 500, body: new TextEncoder().encode('{}') }
      : undefined
  cluster.call(client => client.patch(resources.nodes, { name: 'n6' }, { spec }))
  world.run(world.nowMs + 8_000)
  t.ok(patches > 1, 'the controller has tried to taint the cordoned node')
  t.equal(tainted(), 1, 'one node is tainted every ten seconds')
  cluster.until('the other node is tainted', () => tainted() === 2)
})

t.test(
  'the cloud controller sets the zone of a node, taints it when it is shut down, and deletes it when its machine is gone',
  async t => {
    const cluster = new ControllerTestCluster({ seed: 23, manager: { options: { cloud: { zones: { far: 'a' } } } } })
    let states: readonly string[] = ['up']
    const machine: Actor<CloudInstance> = {
      name: 'machine',
      init: () => undefined,
      on: { children: () => states.map(state => ({ state })) }
    }
    cluster.world.start('root/far', machine, undefined)
    const node = () => cluster.all<Node>(resources.nodes).find(({ metadata }) => metadata.name === 'far')
    const taints = () => node()?.spec?.taints?.map(({ key }) => key.replace(/^.*\//, '')) ?? []
    const reportReady = (status: string): unknown => {
      const conditions = [{ type: 'Ready', status, lastHeartbeatTime: String(cluster.world.nowMs) }]
      return cluster.call(client =>
        client.patch(resources.nodes, { name: 'far' }, { status: { conditions } }, { subresource: 'status' })
      )
    }
    const userTaint = { key: 'team', effect: 'NoSchedule' }
    const metadata = { name: 'far', annotations: { [providedNodeIpAnnotation]: '10.0.0.1' } }
    cluster.call(client =>
      client.create(resources.nodes, { metadata, spec: { taints: [userTaint, uninitializedTaint] } })
    )
    cluster.until('the node has its zone label', () => node()?.metadata.labels?.['topology.kubernetes.io/zone'] === 'a')
    t.hasStrict(node()?.spec, { providerID: 'kabuki://a/far' })
    t.notOk(taints().includes('uninitialized'))
    reportReady('False')
    cluster.until('the node has the not-ready taint', () => taints().includes('not-ready'))
    cluster.world.run(cluster.world.nowMs + 10_000)
    t.notOk(taints().includes('shutdown'), 'the node has no shutdown taint while its machine runs')
    states = ['held', 'held']
    cluster.until('the node has the shutdown taint', () => taints().includes('shutdown'))
    reportReady('True')
    cluster.until('only the taint of the user remains', () => taints().join() === 'team')
    states = []
    reportReady('False')
    cluster.until('the node is deleted', () => node() === undefined)
  }
)

t.test('every namespace gets a service account and a root CA ConfigMap, which is restored after changes', async t => {
  const cluster = new ControllerTestCluster({ seed: 5, manager: { options: { rootCaPem: 'PEM' } } })
  const key = { namespace: 'default', name: 'kube-root-ca.crt' }
  const hasRootCaEverywhere = (): boolean =>
    cluster.all(resources.configMaps).filter(({ data }) => data?.['ca.crt'] === 'PEM').length === 3
  cluster.until('every namespace has the root CA ConfigMap', hasRootCaEverywhere)
  cluster.call(client => client.delete(resources.configMaps, key))
  cluster.until('the deleted ConfigMap is recreated', hasRootCaEverywhere)
  cluster.call(client => client.patch(resources.configMaps, key, { data: { 'ca.crt': 'mine' } }))
  cluster.until('the modified ConfigMap is restored', hasRootCaEverywhere)
  t.equal(cluster.all(resources.serviceAccounts).length, 3)
})

t.test('an aggregated ClusterRole has the rules of the roles it selects, and loses those of deleted roles', async t => {
  const cluster = new ControllerTestCluster({ seed: 23 })
  const key = 'example.com/to-gather'
  const rule = (resource: string): PolicyRule => ({ apiGroups: [''], resources: [resource], verbs: ['get'] })
  const createRole = (name: string, fields: Partial<ClusterRole>, isAggregated = true): unknown =>
    cluster.call(client =>
      client.create(resources.clusterRoles, {
        metadata: { name, ...(isAggregated ? { labels: { [key]: 'yes' } } : {}) },
        ...fields
      })
    )
  createRole('b', { rules: [rule('pods'), rule('nodes')] })
  createRole('all', { aggregationRule: { clusterRoleSelectors: [{ matchLabels: { [key]: 'yes' } }] }, rules: [] })
  createRole('a', { rules: [rule('secrets'), rule('nodes')] })
  createRole('other', { rules: [rule('events')] }, false)
  const aggregatedRules = (): string =>
    cluster
      .all<ClusterRole>(resources.clusterRoles)
      .find(({ metadata }) => metadata.name === 'all')
      ?.rules?.flatMap(({ resources: names }) => names)
      .join() ?? ''
  cluster.until(
    'the rules are aggregated without duplicates, in order of role name',
    () => aggregatedRules() === 'secrets,nodes,pods'
  )
  cluster.call(client => client.delete(resources.clusterRoles, { name: 'a' }))
  cluster.until('the rules of the deleted role are removed', () => aggregatedRules() === 'pods,nodes')
  t.pass()
})

t.test("the firewall knows a Service's IPv6 backend by the pod's primary address", async t => {
  let backends: object[] = []
  const fence = (_ctx, _state, { services }): void => {
    backends = services['TCP fd00::a:80'] ?? []
  }
  const cluster = new ControllerTestCluster({ seed: 1, manager: { options: { fabric: 'net/fabric' } } })
  cluster.world.start('net/fabric', { name: 'fabric', init: () => ({}), on: { fence } }, {})
  cluster.world.killThread('worker/node')
  const metadata = { namespace: 'default', name: 'web', labels: { 'kubernetes.io/service-name': 'web' } }
  const ports = [{ port: 80 }]
  cluster.call(function* (client) {
    const status = { phase: 'Running', podIP: '10.0.0.2', podIPs: [{ ip: '10.0.0.2' }, { ip: 'fd00::2' }] }
    yield* client.create(resources.pods, { metadata, spec: { containers: [] }, status })
    yield* client.create(resources.services, { metadata, spec: { clusterIP: 'fd00::a', ports } })
    yield* client.create(resources.endpointSlices, {
      metadata,
      addressType: 'IPv6',
      ports,
      endpoints: [{ addresses: ['fd00::2'] }]
    })
    yield* client.create(resources.networkPolicies, { metadata, spec: { podSelector: {} } })
  })
  cluster.until('the firewall has the Service', () => backends.length > 0)
  t.strictSame(backends, [{ address: '10.0.0.2', port: 80 }])
})

t.test('a restarted controller manager reacts to objects that were deleted while it was down', async t => {
  const firewalls = []
  const fabric = {
    name: 'fabric',
    init: () => ({}),
    on: { fence: (_ctx, _state, firewall) => void firewalls.push(firewall) }
  }
  const manager = { options: { fabric: 'net/fabric' } }
  const cluster = new ControllerTestCluster({ seed: 24, manager })
  const { world } = cluster
  world.start('net/fabric', fabric, {})
  const key = 'rbac.authorization.k8s.io/aggregate-to-view'
  const defaultRoleLabels = { 'kubernetes.io/bootstrapping': 'rbac-defaults' }
  const rules = [{ apiGroups: [''], resources: ['pods'], verbs: ['get'] }]
  const policy = { namespace: 'default', name: 'closed' }
  cluster.call(function* (client) {
    const aggregationRule = { clusterRoleSelectors: [{ matchLabels: { [key]: 'true' } }] }
    yield* client.create(resources.clusterRoles, {
      metadata: { name: 'view', labels: defaultRoleLabels },
      aggregationRule
    })
    yield* client.create(resources.clusterRoles, { metadata: { name: 'more', labels: { [key]: 'true' } }, rules })
    yield* client.create(resources.networkPolicies, { metadata: policy, spec: { podSelector: {} } })
  })
  const aggregatedRules = (): number =>
    cluster.all<ClusterRole>(resources.clusterRoles).find(role => role.aggregationRule)?.rules?.length ?? 0
  cluster.until(
    'the rules are aggregated and the network policy is enforced',
    () => aggregatedRules() === 1 && firewalls.length > 0
  )
  world.killThread('control-0/controller-manager')
  cluster.call(function* (client) {
    yield* client.delete(resources.clusterRoles, { name: 'more' })
    yield* client.delete(resources.networkPolicies, policy)
  })
  const firewallCountBefore = firewalls.length
  world.restart(() => true)
  cluster.until(
    'the aggregated rules and the firewall rules are removed',
    () => aggregatedRules() === 0 && firewalls.length > firewallCountBefore
  )
  t.strictSame(
    firewalls.at(-1),
    planNetworkPolicies({ policies: [], pods: [], namespaces: [], services: [], slices: [] })
  )
})

t.test('LoadBalancer Services that are created together each get a unique address in each IP family', async t => {
  const manager = { options: { balancerPrefixes: ['127.9.255', 'fd00::'] } }
  const cluster = new ControllerTestCluster({ seed: 25, manager })
  cluster.world.killThread('control-0/controller-manager')
  cluster.call(function* (client) {
    for (const [name, ipFamilies] of Object.entries({ a: ['IPv4'], b: ['IPv4'], c: ['IPv6', 'IPv4'], d: ['IPv6'] })) {
      const metadata = { namespace: 'default', name }
      yield* client.create(resources.services, {
        metadata,
        spec: { type: 'LoadBalancer', ipFamilies, ports: [{ port: 80 }] }
      })
    }
  })
  cluster.world.restart(() => true)
  const addresses = (): string[] =>
    cluster
      .all<Service>(resources.services)
      .flatMap(({ status }) => (status?.loadBalancer?.ingress ?? []).map(({ ip }) => ip ?? ''))
  cluster.until('all Services have their addresses', () => addresses().length === 5)
  t.strictSame(addresses().sort(), ['127.9.255.2', '127.9.255.3', '127.9.255.4', 'fd00::2', 'fd00::3'])
})

t.test('a standby controller manager takes over and finishes the work when the leader dies', async t => {
  const cluster = new ControllerTestCluster({ seed: 10, managers: 2 })
  const { world } = cluster
  const isLeader = (machine: string): boolean => world.isRunning(`${machine}/serviceaccount-controller`)
  const [first, second] = isLeader('control-0') ? ['control-0', 'control-1'] : ['control-1', 'control-0']
  t.notOk(isLeader(second))
  cluster.createDeployment(cluster.deployment('web'))
  cluster.until('rolled out', () => cluster.isRolledOut('web'))
  world.killThread(`${first}/controller-manager`)
  cluster.until(
    'the controllers of the killed manager stop',
    () => !isLeader(first) && !world.isRunning(`${first}/replicaset-controller`),
    1000
  )
  cluster.patchDeployment('web', { replicas: 5 })
  const tookMs = cluster.until('the standby manager takes over', () => cluster.isRolledOut('web'), 60_000)
  t.ok(tookMs > 10_000 && tookMs < 20_000, `the takeover waits for the Lease to expire (${tookMs} ms)`)
  t.ok(isLeader(second))
  world.restart(() => true)
  world.run(world.nowMs + 5000)
  world.stop(`${second}/controller-manager`, 'test')
  cluster.patchDeployment('web', { replicas: 2 })
  const handoverMs = cluster.until('a clean handover', () => cluster.isRolledOut('web'), 60_000)
  t.ok(handoverMs < 5000, `a clean handover takes at most one retry period with jitter (actual: ${handoverMs} ms)`)
})

t.test('Deployments converge to exactly the desired pods after control plane threads are killed', async t => {
  for (let seed = 200; seed < (isLong ? 206 : 201); seed++) {
    const cluster = new ControllerTestCluster({ seed, managers: 2, node: { readyMs: 30 } })
    const { world } = cluster
    const { random } = world
    for (const name of ['a', 'b', 'c'])
      cluster.createDeployment(cluster.deployment(name, { replicas: 1 + integerBelow(random, 5) }))
    for (let round = 0; round < 25; round++) {
      const name = ['a', 'b', 'c'][integerBelow(random, 3)] as string
      cluster.patchDeployment(
        name,
        random() < 0.5 ? { replicas: integerBelow(random, 8) } : setImage(name, `v${integerBelow(random, 3)}`)
      )
      const victims = [...world.addresses()].filter(address => address.startsWith('control-') && !address.includes(':'))
      const victim = victims[integerBelow(random, victims.length)] as string
      if (random() < 0.7) world.killThread(victim)
      world.run(world.nowMs + integerBelow(random, 800))
      if (random() < 0.1) cluster.history.compact()
      world.restart(() => true)
      world.run(world.nowMs + 30)
    }
    for (const name of ['a', 'b', 'c']) cluster.until(`seed ${seed}: ${name}`, () => cluster.isRolledOut(name), 120_000)
    cluster.until(
      `seed ${seed}: exactly the desired pods exist`,
      () => {
        const desired = cluster
          .all<Deployment>(resources.deployments)
          .map(({ metadata, spec }) => `${metadata.name}/${spec.template.spec.containers[0]?.image}x${spec.replicas}`)
        const actual = cluster.all<Deployment>(resources.deployments).map(({ metadata, spec }) => {
          const pods = cluster.all<Pod>(resources.pods).filter(pod => pod.metadata.labels?.app === metadata.name)
          const image = spec.template.spec.containers[0]?.image
          return pods.every(pod => pod.spec.containers[0]?.image === image)
            ? `${metadata.name}/${image}x${pods.length}`
            : 'mixed'
        })
        return desired.join() === actual.join()
      },
      120_000
    )
    t.pass(`seed ${seed}: the Deployments converge`)
  }
})
