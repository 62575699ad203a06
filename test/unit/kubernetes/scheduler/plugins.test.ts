import t from 'tap'
import type { Node, Pod } from '../../../../lib/kubernetes/kinds/index.js'
import {
  type Cluster,
  type ClusterEvent,
  checkNode,
  defaultPlugins,
  type Plugin,
  podRequests
} from '../../../../lib/kubernetes/scheduler/index.js'
import { clusterOf, info, node, type PodOptions, pod } from './fixtures.js'

const plugin = (name: string): Plugin => {
  const found = defaultPlugins.find(item => item.name === name)
  if (found === undefined) throw new Error(name)
  return found
}

/**
 * Returns one plugin's rejection reasons for each node, or '' if it accepts the node. A trailing `!` means that
 * preemption cannot help.
 */
function verdicts(name: string, object: Pod, cluster: Cluster): Record<string, string> {
  const found: Record<string, string> = {}
  for (const item of cluster.nodes) {
    const rejected = checkNode(info(object), item, cluster, [plugin(name)])
    found[item.name] = rejected === undefined ? '' : rejected.reasons.join('; ') + (rejected.resolvable ? '' : '!')
  }
  return found
}

/** Returns one plugin's normalized score for each node. */
function scores(name: string, object: Pod, cluster: Cluster): Record<string, number> | undefined {
  const scorer = plugin(name).score?.(info(object), cluster, cluster.nodes)
  if (scorer === undefined) return undefined
  const list = cluster.nodes.map(item => scorer.score(item))
  scorer.normalize?.(list, cluster.nodes)
  return Object.fromEntries(cluster.nodes.map((item, i) => [item.name, list[i] as number]))
}

interface Row {
  readonly description: string
  readonly plugin: string
  readonly pod: PodOptions
  readonly nodes: readonly Node[]
  readonly on?: Readonly<Record<string, readonly Pod[]>>
  readonly expected: Record<string, string>
}

const taint = (key: string, effect: string, value?: string) => ({
  key,
  effect,
  ...(value === undefined ? {} : { value })
})
const required = (...terms: object[]): Partial<Pod['spec']> => ({
  affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: terms as [] } } }
})
const port = (hostPort: number, protocol?: string, hostIP?: string) => ({
  spec: {
    containers: [
      {
        name: 'c',
        ports: [{ containerPort: 80, hostPort, ...(protocol ? { protocol } : {}), ...(hostIP ? { hostIP } : {}) }]
      }
    ]
  }
})
const labelled = (name: string, labels: Record<string, string>, options: PodOptions = {}): Pod =>
  pod(name, { ...options, metadata: { labels } })
const zone = (name: string, value: string): Node => node(name, { labels: { zone: value } })
const affinityTo = (
  side: 'podAffinity' | 'podAntiAffinity',
  app: string,
  topologyKey: string,
  more: object = {}
): Partial<Pod['spec']> => ({
  affinity: {
    [side]: {
      requiredDuringSchedulingIgnoredDuringExecution: [
        { labelSelector: { matchLabels: { app } }, topologyKey, ...more }
      ]
    }
  }
})
const spread = (topologyKey: string, maxSkew: number, more: object = {}) => ({
  topologySpreadConstraints: [
    { topologyKey, maxSkew, whenUnsatisfiable: 'DoNotSchedule', labelSelector: { matchLabels: { app: 'a' } }, ...more }
  ]
})
const affinityMismatch = "node(s) didn't match Pod's node affinity/selector!"
const noPorts = "node(s) didn't have free ports for the requested pod ports"
const skewed = "node(s) didn't match pod topology spread constraints"
const a = { labels: { app: 'a' } }

const rows: readonly Row[] = [
  {
    description: 'cordoned',
    plugin: 'NodeUnschedulable',
    pod: {},
    nodes: [node('x', { spec: { unschedulable: true } }), node('y')],
    expected: { x: 'node(s) were unschedulable!', y: '' }
  },
  {
    description: 'cordoned, tolerated',
    plugin: 'NodeUnschedulable',
    pod: { spec: { tolerations: [{ key: 'node.kubernetes.io/unschedulable', operator: 'Exists' }] } },
    nodes: [node('x', { spec: { unschedulable: true } })],
    expected: { x: '' }
  },
  {
    description: 'named',
    plugin: 'NodeName',
    pod: { spec: { nodeName: 'y' } },
    nodes: [node('x'), node('y')],
    expected: { x: "node(s) didn't match the requested node name!", y: '' }
  },
  {
    description: 'untolerated taints reject a node without being named, except PreferNoSchedule',
    plugin: 'TaintToleration',
    pod: { spec: { tolerations: [{ key: 'k', value: 'v', effect: 'NoSchedule' }] } },
    nodes: [
      node('x', { spec: { taints: [taint('k', 'NoSchedule', 'v'), taint('m', 'NoExecute')] } }),
      node('y', { spec: { taints: [taint('k', 'NoSchedule', 'w')] } }),
      node('z', { spec: { taints: [taint('p', 'PreferNoSchedule')] } })
    ],
    expected: { x: 'node(s) had untolerated taint(s)!', y: 'node(s) had untolerated taint(s)!', z: '' }
  },
  {
    description: 'tolerations without key, effect or value',
    plugin: 'TaintToleration',
    pod: { spec: { tolerations: [{ operator: 'Exists' }] } },
    nodes: [node('x', { spec: { taints: [taint('k', 'NoSchedule', 'v'), taint('m', 'NoExecute')] } })],
    expected: { x: '' }
  },
  {
    description: 'nodeSelector and affinity must both hold',
    plugin: 'NodeAffinity',
    pod: {
      spec: {
        nodeSelector: { disk: 'ssd' },
        ...required({ matchExpressions: [{ key: 'zone', operator: 'In', values: ['1', '2'] }] })
      }
    },
    nodes: [
      node('x', { labels: { disk: 'ssd', zone: '1' } }),
      node('y', { labels: { disk: 'ssd', zone: '3' } }),
      zone('z', '1')
    ],
    expected: { x: '', y: affinityMismatch, z: affinityMismatch }
  },
  {
    description: 'terms are alternatives; an empty one matches nothing',
    plugin: 'NodeAffinity',
    pod: {
      spec: required(
        {},
        { matchExpressions: [{ key: 'cores', operator: 'Gt', values: ['7'] }] },
        { matchExpressions: [{ key: 'gpu', operator: 'Exists' }] }
      )
    },
    nodes: [
      node('x', { labels: { cores: '8' } }),
      node('y', { labels: { cores: '7' } }),
      node('z', { labels: { gpu: '' } })
    ],
    expected: { x: '', y: affinityMismatch, z: '' }
  },
  {
    description: 'NotIn and DoesNotExist match nodes without the label',
    plugin: 'NodeAffinity',
    pod: {
      spec: required({
        matchExpressions: [
          { key: 'zone', operator: 'NotIn', values: ['1'] },
          { key: 'old', operator: 'DoesNotExist' }
        ]
      })
    },
    nodes: [node('x'), zone('y', '1'), node('z', { labels: { old: 'yes' } })],
    expected: { x: '', y: affinityMismatch, z: affinityMismatch }
  },
  {
    description: 'matchFields',
    plugin: 'NodeAffinity',
    pod: { spec: required({ matchFields: [{ key: 'metadata.name', operator: 'In', values: ['y'] }] }) },
    nodes: [node('x'), node('y')],
    expected: { x: affinityMismatch, y: '' }
  },
  {
    description: 'host ports conflict by protocol and address',
    plugin: 'NodePorts',
    pod: port(80),
    nodes: ['x', 'y', 'z', 'w'].map(name => node(name)),
    on: {
      x: [pod('p', port(80))],
      y: [pod('q', port(80, 'UDP'))],
      z: [pod('r', port(80, 'TCP', '127.0.0.1'))],
      w: [pod('s', port(81))]
    },
    expected: { x: noPorts, y: '', z: noPorts, w: '' }
  },
  {
    description: 'host ports on different addresses do not conflict',
    plugin: 'NodePorts',
    pod: port(80, 'TCP', '127.0.0.2'),
    nodes: [node('x')],
    on: { x: [pod('r', port(80, 'TCP', '127.0.0.1'))] },
    expected: { x: '' }
  },
  {
    description: 'an insufficient resource is named, and preemption cannot help if the node lacks it entirely',
    plugin: 'NodeResourcesFit',
    pod: { requests: { cpu: '3', memory: '6Gi', 'example.com/gpu': '1' } },
    nodes: [
      node('x'),
      node('y', { allocatable: { 'example.com/gpu': '2' } }),
      node('z', { allocatable: { 'example.com/gpu': '1', pods: '0' } })
    ],
    on: { y: [pod('p', { requests: { cpu: '1500m', memory: '1Gi' } })] },
    expected: { x: 'Insufficient example.com/gpu!', y: 'Insufficient cpu', z: 'Too many pods' }
  },
  {
    description: 'a pod without requests needs only a free pod slot',
    plugin: 'NodeResourcesFit',
    pod: {},
    nodes: [
      node('x', { allocatable: { cpu: '0', memory: '0', pods: '1' } }),
      node('y', { allocatable: { pods: '1' } })
    ],
    on: { y: [pod('p')] },
    expected: { x: '', y: 'Too many pods' }
  },
  {
    description: 'skew is measured against the emptiest domain, including domains without pods',
    plugin: 'PodTopologySpread',
    pod: { metadata: a, spec: spread('zone', 1) },
    nodes: [zone('x', '1'), zone('y', '1'), zone('z', '2'), node('w')],
    on: { x: [labelled('p', { app: 'a' })] },
    expected: { x: skewed, y: skewed, z: '', w: `${skewed} (missing required label)!` }
  },
  {
    description: 'too few domains make the minimum zero, and terminating pods and other namespaces do not count',
    plugin: 'PodTopologySpread',
    pod: { metadata: a, spec: spread('zone', 1, { minDomains: 3 }) },
    nodes: [zone('x', '1'), zone('y', '2'), zone('z', '2')],
    on: {
      x: [
        pod('p', { metadata: { ...a, deletionTimestamp: '2026-01-01T00:00:00Z' } }),
        pod('q', { metadata: { ...a, namespace: 'other' } })
      ],
      y: [labelled('r', { app: 'a' })]
    },
    expected: { x: '', y: skewed, z: skewed }
  },
  {
    description: 'nodes excluded by affinity or by honored taints are not domains',
    plugin: 'PodTopologySpread',
    pod: { metadata: a, spec: { nodeSelector: { ok: 'yes' }, ...spread('zone', 1, { nodeTaintsPolicy: 'Honor' }) } },
    nodes: [
      node('x', { labels: { zone: '1', ok: 'yes' } }),
      zone('y', '2'),
      node('z', { labels: { zone: '3', ok: 'yes' }, spec: { taints: [taint('k', 'NoSchedule')] } })
    ],
    on: { x: [labelled('p', { app: 'a' })] },
    expected: { x: '', y: '', z: '' }
  },
  {
    description: 'spread: matchLabelKeys narrow the selector to the pod’s own value',
    plugin: 'PodTopologySpread',
    pod: { metadata: { labels: { app: 'a', hash: '2' } }, spec: spread('zone', 1, { matchLabelKeys: ['hash'] }) },
    nodes: [zone('x', '1'), zone('y', '2')],
    on: { x: [labelled('p', { app: 'a', hash: '1' })] },
    expected: { x: '', y: '' }
  },
  {
    description: 'affinity requires a matching pod in the same topology domain',
    plugin: 'InterPodAffinity',
    pod: { spec: affinityTo('podAffinity', 'db', 'zone') },
    nodes: [zone('x', '1'), zone('y', '1'), zone('z', '2'), node('w')],
    on: { x: [labelled('p', { app: 'db' })] },
    expected: {
      x: '',
      y: '',
      z: "node(s) didn't match pod affinity rules!",
      w: "node(s) didn't match pod affinity rules!"
    }
  },
  {
    description: 'the first pod with affinity to itself may use any node that has the topology label',
    plugin: 'InterPodAffinity',
    pod: { metadata: a, spec: affinityTo('podAffinity', 'a', 'zone') },
    nodes: [zone('x', '1'), node('w')],
    expected: { x: '', w: "node(s) didn't match pod affinity rules!" }
  },
  {
    description: 'anti-affinity avoids matching pods in the same namespace only',
    plugin: 'InterPodAffinity',
    pod: { spec: affinityTo('podAntiAffinity', 'db', 'kubernetes.io/hostname') },
    nodes: [node('x'), node('y')],
    on: {
      x: [labelled('p', { app: 'db' })],
      y: [pod('q', { metadata: { namespace: 'other', labels: { app: 'db' } } })]
    },
    expected: { x: "node(s) didn't match pod anti-affinity rules", y: '' }
  },
  {
    description: 'an empty namespace selector applies anti-affinity to all namespaces',
    plugin: 'InterPodAffinity',
    pod: { spec: affinityTo('podAntiAffinity', 'db', 'kubernetes.io/hostname', { namespaceSelector: {} }) },
    nodes: [node('y')],
    on: { y: [pod('q', { metadata: { namespace: 'other', labels: { app: 'db' } } })] },
    expected: { y: "node(s) didn't match pod anti-affinity rules" }
  },
  {
    description: 'the anti-affinity of existing pods also applies',
    plugin: 'InterPodAffinity',
    pod: { metadata: a },
    nodes: [zone('x', '1'), zone('y', '1'), zone('z', '2')],
    on: { x: [pod('p', { spec: affinityTo('podAntiAffinity', 'a', 'zone') })] },
    expected: {
      x: "node(s) didn't satisfy existing pods anti-affinity rules",
      y: "node(s) didn't satisfy existing pods anti-affinity rules",
      z: ''
    }
  }
]

t.test("filter plugins reject nodes with upstream's reasons", async t => {
  for (const row of rows) {
    t.strictSame(
      verdicts(row.plugin, pod('new', row.pod), clusterOf(row.nodes, row.on)),
      row.expected,
      `${row.plugin}: ${row.description}`
    )
  }
})

const preferring = (...terms: [number, string, string][]): Partial<Pod['spec']> => ({
  affinity: {
    nodeAffinity: {
      preferredDuringSchedulingIgnoredDuringExecution: terms.map(([weight, key, value]) => ({
        weight,
        preference: { matchExpressions: [{ key, operator: 'In', values: [value] }] }
      }))
    }
  }
})
const mebibytes = (count: number): number => count * 1024 * 1024

interface ScoreRow extends Omit<Row, 'expected'> {
  readonly expected: Record<string, number> | undefined
}

const scoreRows: readonly ScoreRow[] = [
  {
    // The numbers come from upstream's tests. On node x, (4000-3000)/4000 of the CPU and (10000-5000)/10000 of the
    // memory remain free.
    description: 'the score is the mean share of CPU and memory that remains free',
    plugin: 'NodeResourcesFit',
    pod: { requests: { cpu: '3', memory: '5000' } },
    nodes: [
      node('x', { allocatable: { cpu: '4', memory: '10000' } }),
      node('y', { allocatable: { cpu: '6', memory: '10000' } })
    ],
    expected: { x: 37, y: 50 }
  },
  {
    description: 'containers that ask for nothing count as 100m and 200 MiB',
    plugin: 'NodeResourcesFit',
    pod: {},
    nodes: [
      node('x', { allocatable: { cpu: '1', memory: '400Mi' } }),
      node('y', { allocatable: { cpu: '1', memory: '400Mi' } })
    ],
    on: { y: [pod('p')] },
    expected: { x: 70, y: 40 }
  },
  {
    description: 'balanced CPU and memory shares score higher',
    plugin: 'NodeResourcesBalancedAllocation',
    pod: { requests: { cpu: '3', memory: '5000' } },
    nodes: [
      node('x', { allocatable: { cpu: '4', memory: '10000' } }),
      node('y', { allocatable: { cpu: '6', memory: '10000' } })
    ],
    expected: { x: 87, y: 100 }
  },
  {
    description: 'pods without requests are not scored',
    plugin: 'NodeResourcesBalancedAllocation',
    pod: {},
    nodes: [node('x')],
    expected: undefined
  },
  {
    description: 'fewer untolerated PreferNoSchedule taints',
    plugin: 'TaintToleration',
    pod: { spec: { tolerations: [{ key: 'k', operator: 'Exists', effect: 'PreferNoSchedule' }] } },
    nodes: [
      node('x', { spec: { taints: [taint('k', 'PreferNoSchedule')] } }),
      node('y', { spec: { taints: [taint('k', 'PreferNoSchedule'), taint('l', 'PreferNoSchedule')] } }),
      node('z', { spec: { taints: [taint('l', 'PreferNoSchedule'), taint('m', 'PreferNoSchedule')] } })
    ],
    expected: { x: 100, y: 50, z: 0 }
  },
  {
    description: 'the weights of preferred terms are scaled to the best node',
    plugin: 'NodeAffinity',
    pod: { spec: preferring([2, 'zone', '1'], [5, 'disk', 'ssd']) },
    nodes: [zone('x', '1'), node('y', { labels: { zone: '1', disk: 'ssd' } }), node('z')],
    expected: { x: 28, y: 100, z: 0 }
  },
  {
    // As in upstream, a 250 MiB image on one of two nodes counts as 125 MiB, and (125-23)/(1000-23) is 10.4%.
    description: 'a node with the image scores higher, scaled by how many nodes have it',
    plugin: 'ImageLocality',
    pod: { spec: { containers: [{ name: 'c', image: 'gcr.io/250' }] } },
    nodes: [node('x', { images: [{ names: ['gcr.io/250:latest'], sizeBytes: mebibytes(250) }] }), node('y')],
    expected: { x: 10, y: 0 }
  },
  {
    description: 'nodes with fewer matching pods score higher',
    plugin: 'PodTopologySpread',
    pod: { metadata: a, spec: spread('kubernetes.io/hostname', 1, { whenUnsatisfiable: 'ScheduleAnyway' }) },
    nodes: [node('x'), node('y'), node('z')],
    on: { x: [labelled('p', { app: 'a' }), labelled('q', { app: 'a' })], y: [labelled('r', { app: 'a' })] },
    expected: { x: 0, y: 33, z: 100 }
  },
  {
    description: 'preferred affinity minus anti-affinity is scaled between the minimum and maximum',
    plugin: 'InterPodAffinity',
    pod: {
      spec: {
        affinity: {
          podAffinity: {
            preferredDuringSchedulingIgnoredDuringExecution: [
              { weight: 10, podAffinityTerm: { topologyKey: 'zone', labelSelector: { matchLabels: { app: 'db' } } } }
            ]
          },
          podAntiAffinity: {
            preferredDuringSchedulingIgnoredDuringExecution: [
              {
                weight: 5,
                podAffinityTerm: {
                  topologyKey: 'kubernetes.io/hostname',
                  labelSelector: { matchLabels: { app: 'db' } }
                }
              }
            ]
          }
        }
      }
    },
    nodes: [zone('x', '1'), zone('y', '1'), zone('z', '2')],
    on: { x: [labelled('p', { app: 'db' })] },
    expected: { x: 50, y: 100, z: 0 }
  }
]

t.test('score plugins give the same scores as upstream', async t => {
  for (const row of scoreRows) {
    t.strictSame(
      scores(row.plugin, pod('new', row.pod), clusterOf(row.nodes, row.on)),
      row.expected,
      `${row.plugin}: ${row.description}`
    )
  }
})

t.test('the replicas of a ReplicaSet are spread over nodes and zones by default', async t => {
  const replica = (name: string): Pod =>
    pod(name, {
      metadata: {
        ...a,
        ownerReferences: [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'web', uid: 'u', controller: true }]
      }
    })
  const zoned = (name: string, value: string): Node => node(name, { labels: { 'topology.kubernetes.io/zone': value } })
  const cluster = clusterOf([zoned('x', '1'), zoned('y', '1'), zoned('z', '2')], { x: [replica('p')] })
  t.equal(
    scores('PodTopologySpread', replica('new'), cluster),
    undefined,
    'pods are not spread while their ReplicaSet is unknown'
  )
  cluster.workloads.setOwner('ReplicaSet', 'default', 'web', { matchLabels: { app: 'a' } })
  const found = scores('PodTopologySpread', replica('new'), cluster)
  t.ok(
    found !== undefined && (found.z as number) > (found.y as number) && (found.y as number) > (found.x as number),
    JSON.stringify(found)
  )
  t.equal(scores('PodTopologySpread', pod('alone'), cluster), undefined)
  cluster.workloads.setService('default', 'svc', { app: 'lone' })
  t.not(
    scores('PodTopologySpread', labelled('served', { app: 'lone' }), cluster),
    undefined,
    'pods that a Service selects are spread too'
  )
})

t.test("a pod's requests combine its containers, init containers, sidecars and overhead", async t => {
  const container = (cpu: string, more: object = {}) => ({ name: cpu, resources: { requests: { cpu } }, ...more })
  const rows: [string, Partial<Pod['spec']>, number][] = [
    ['containers add up', { containers: [container('1'), container('500m')] }, 1500],
    [
      'the largest init container counts',
      { containers: [container('1')], initContainers: [container('3'), container('2')] },
      3000
    ],
    [
      'a sidecar adds to the containers',
      { containers: [container('1')], initContainers: [container('2', { restartPolicy: 'Always' })] },
      3000
    ],
    [
      'an init container runs beside the sidecars before it',
      { containers: [container('1')], initContainers: [container('2', { restartPolicy: 'Always' }), container('4')] },
      6000
    ],
    ['overhead', { containers: [container('1')], overhead: { cpu: '250m' } }, 1250],
    [
      'pod-level requests replace those of the containers',
      { containers: [container('1')], resources: { requests: { cpu: '5' } } },
      5000
    ],
    ['a request below one millicore is rounded up', { containers: [container('100u')] }, 1]
  ]
  for (const [title, spec, expected] of rows)
    t.equal(podRequests(pod('p', { spec }).spec).requests.milliCpu, expected, title)
  const { requests } = podRequests(
    pod('p', { requests: { memory: '1Ki', 'ephemeral-storage': '1k', 'hugepages-2Mi': '2Mi' } }).spec
  )
  t.strictSame(
    [requests.memory, requests.ephemeralStorage, requests.scalars.get('hugepages-2Mi')],
    [1024, 1000, 2097152]
  )
})

t.test("a node accepts no more volumes than its CSI driver's limit", async t => {
  const cluster = clusterOf([node('x'), node('y')])
  const { claims, volumes, attachments } = cluster.storage
  const volumeOf = (name: string) => ({ name, persistentVolumeClaim: { claimName: name } })
  const using = (name: string, ...names: string[]): Pod => pod(name, { spec: { volumes: names.map(volumeOf) } })
  const meta = (name: string) => ({ apiVersion: 'v1', kind: 'K', metadata: { name, namespace: 'default' } })
  for (const name of ['a', 'b', 'c', 'file']) {
    claims.set(`default/${name}`, { ...meta(name), spec: { volumeName: name } })
    volumes.set(name, { ...meta(name), spec: name === 'file' ? {} : { csi: { driver: 'd', volumeHandle: name } } })
  }
  attachments.setNode({ ...meta('x'), spec: { drivers: [{ name: 'd', allocatable: { count: 2 } }] } })
  cluster.setPod(info(using('there', 'a')), 'x')
  const verdictsFor = (...names: string[]) => verdicts('NodeVolumeLimits', using('p', ...names), cluster)
  const full = 'node(s) exceed max volume count'
  t.strictSame(
    [verdictsFor('b'), verdictsFor('b', 'c'), verdictsFor('a', 'b')],
    [
      { x: '', y: '' },
      { x: full, y: '' },
      { x: '', y: '' }
    ]
  )
  attachments.set({ ...meta('left'), spec: { attacher: 'd', nodeName: 'x', source: { persistentVolumeName: 'c' } } })
  t.strictSame(
    [verdictsFor('b'), verdictsFor('c'), verdictsFor('file')],
    [
      { x: full, y: '' },
      { x: '', y: '' },
      { x: '', y: '' }
    ],
    'a volume that is still attached counts towards the limit'
  )
})

t.test('each plugin requeues a pod only for events that may help it', async t => {
  const cluster = clusterOf([node('x', { allocatable: { cpu: '1' } }), node('big')])
  const at = (name: string) => cluster.node(name) as NonNullable<ReturnType<Cluster['node']>>
  const added = (name: string): ClusterEvent => ({ type: 'nodeAdded', node: at(name) })
  const updated = (before: Node, after: Node): ClusterEvent => {
    const facts = clusterOf([before]).nodes[0]?.facts
    return { type: 'nodeUpdated', node: clusterOf([after]).nodes[0] as never, before: facts as never }
  }
  const gone = (object: Pod): ClusterEvent => ({ type: 'podGone', pod: info(object) })
  const assigned = (object: Pod): ClusterEvent => ({ type: 'podAssigned', pod: info(object) })
  const relabelled = (before: Record<string, string>, after: Record<string, string>): ClusterEvent => ({
    type: 'podUpdated',
    pod: info(labelled('p', after)),
    before: info(labelled('p', before))
  })
  const terms = [{ app: 'a' }, { tier: 'b' }].map(matchLabels => ({
    topologyKey: 'zone',
    labelSelector: { matchLabels }
  }))
  const both = (kind: 'podAffinity' | 'podAntiAffinity') => ({
    affinity: { [kind]: { requiredDuringSchedulingIgnoredDuringExecution: terms } }
  })
  const spreadByBoth = {
    topologySpreadConstraints: terms.map(term => ({ ...term, maxSkew: 1, whenUnsatisfiable: 'DoNotSchedule' as const }))
  }
  const rows: [string, PodOptions, ClusterEvent, boolean][] = [
    ['NodeResourcesFit', { requests: { cpu: '2' } }, added('big'), true],
    ['NodeResourcesFit', { requests: { cpu: '2' } }, added('x'), false],
    ['NodeResourcesFit', { requests: { cpu: '2' } }, gone(pod('p')), true],
    ['NodeResourcesFit', { requests: { cpu: '2' } }, assigned(pod('p')), false],
    [
      'NodeResourcesFit',
      { requests: { cpu: '2' } },
      updated(node('n', { allocatable: { cpu: '1' } }), node('n')),
      true
    ],
    ['NodeResourcesFit', { requests: { cpu: '2' } }, updated(node('n'), node('n', { labels: { l: '' } })), false],
    ['TaintToleration', {}, updated(node('n', { spec: { taints: [taint('k', 'NoSchedule')] } }), node('n')), true],
    ['TaintToleration', {}, updated(node('n'), node('n')), false],
    ['NodeUnschedulable', {}, updated(node('n', { spec: { unschedulable: true } }), node('n')), true],
    [
      'NodeAffinity',
      { spec: { nodeSelector: { l: '1' } } },
      updated(node('n'), node('n', { labels: { l: '1' } })),
      true
    ],
    ['NodeAffinity', { spec: { nodeSelector: { l: '1' } } }, added('big'), false],
    ['NodePorts', port(80), gone(pod('p', port(80))), true],
    ['NodePorts', port(80), gone(pod('p', port(81))), false],
    [
      'InterPodAffinity',
      { spec: affinityTo('podAffinity', 'db', 'zone') },
      assigned(labelled('p', { app: 'db' })),
      true
    ],
    [
      'InterPodAffinity',
      { spec: affinityTo('podAffinity', 'db', 'zone') },
      assigned(labelled('p', { app: 'other' })),
      false
    ],
    ['InterPodAffinity', { metadata: a }, gone(pod('p', { spec: affinityTo('podAntiAffinity', 'a', 'zone') })), true],
    ['PodTopologySpread', { metadata: a, spec: spread('zone', 1) }, assigned(labelled('p', { app: 'a' })), true],
    ['PodTopologySpread', { metadata: a, spec: spread('zone', 1) }, gone(labelled('p', { app: 'b' })), false],
    ['InterPodAffinity', { spec: both('podAffinity') }, relabelled({ app: 'a' }, { app: 'a', tier: 'b' }), true],
    ['InterPodAffinity', { spec: both('podAffinity') }, relabelled({ app: 'a', tier: 'b' }, { app: 'a' }), false],
    ['InterPodAffinity', { spec: both('podAntiAffinity') }, relabelled({ app: 'a', tier: 'b' }, { app: 'a' }), true],
    ['InterPodAffinity', { spec: both('podAntiAffinity') }, relabelled({ app: 'a' }, { app: 'a', tier: 'b' }), false],
    ['PodTopologySpread', { spec: spreadByBoth }, relabelled({ app: 'a', tier: 'b' }, { app: 'a' }), true],
    ['PodTopologySpread', { spec: spreadByBoth }, relabelled({ app: 'a' }, { app: 'a', other: '' }), false]
  ]
  for (const [name, options, event, expected] of rows) {
    t.equal(
      plugin(name).helpedBy?.(event, info(pod('new', options)), cluster),
      expected,
      `${name} ${event.type} ${expected}`
    )
  }
})

t.test('a pod with a RestartAllContainers rule fits only nodes that declare that feature', async t => {
  const capable = node('able')
  const cluster = clusterOf([
    node('old'),
    { ...capable, status: { ...capable.status, declaredFeatures: ['RestartAllContainersOnContainerExits'] } }
  ])
  const restartAllPod = {
    ...pod('p'),
    spec: { containers: [{ name: 'c', restartPolicyRules: [{ action: 'RestartAllContainers' }] }] }
  }
  t.strictSame(verdicts('NodeDeclaredFeatures', restartAllPod, cluster), {
    old: "node(s) didn't match Pod's required features!",
    able: ''
  })
  t.strictSame(verdicts('NodeDeclaredFeatures', pod('p'), cluster), { old: '', able: '' })
})
