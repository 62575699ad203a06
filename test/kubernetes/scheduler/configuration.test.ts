import t from 'tap'
import type { Node, Pod } from '../../../lib/kubernetes/kinds/index.js'
import { explain, Scheduler, schedulerSettings } from '../../../lib/kubernetes/scheduler/index.js'
import { seededRandom } from '../../../lib/runtime/std/index.js'
import { clusterOf, info, node, type PodParts, pod } from './fixtures.js'

const header = { apiVersion: 'kubescheduler.config.k8s.io/v1', kind: 'KubeSchedulerConfiguration' }

function settingsOf(more: object) {
  const read = schedulerSettings({ ...header, ...more })
  if (!read.ok) throw new Error(read.faults.join('; '))
  return read.settings
}

t.test('what is wrong, not built or not known is refused with its path', async t => {
  const profile = (more: object): object => ({ profiles: [more] })
  const one = (more: object): object => ({ urlPrefix: 'http://127.0.0.1:1', ...more })
  const extender = (more: object): object => ({ extenders: [one(more)] })
  const aUrl = 'must be a URL, such as http://127.0.0.1:8888/scheduler'
  const notExtended = 'is an invalid extended resource name'
  const notRead = 'is read only by the kabuki command: put it into caData'
  const args = (name: string, its: object): object => profile({ pluginConfig: [{ name, args: its }] })
  const rows: [string, unknown, string][] = [
    ['no map', [], 'it: must be a map; apiVersion: must be kubescheduler.config.k8s.io/v1; kind: must be KubeSchedulerConfiguration'],
    ['another version', { ...header, apiVersion: 'v1' }, 'apiVersion: must be kubescheduler.config.k8s.io/v1'],
    ['a field', { profile: [] }, 'profile: is not known'],
    ['an extender without a place', { extenders: [{ filterVerb: 'f' }] }, `extenders[0].urlPrefix: ${aUrl}`],
    ['nor a weight', extender({ prioritizeVerb: 'p' }), 'extenders[0].weight: must have a positive weight applied to it'],
    ['a resource of ours', extender({ managedResources: [{ name: 'cpu' }] }), `extenders[0].managedResources[0].name: ${notExtended}`],
    ['two that bind', { extenders: [one({ bindVerb: 'b' }), one({ bindVerb: 'b' })] }, 'extenders: only one extender can implement bind'],
    ['a file of theirs', extender({ tlsConfig: { caFile: 'ca' } }), `extenders[0].tlsConfig.caFile: ${notRead}`],
    [
      'a connection',
      { clientConnection: { kubeconfig: '/k' } },
      'clientConnection.kubeconfig: the scheduler is a part of this cluster: leave it out'
    ],
    ['no election', { leaderElection: { leaderElect: false } }, 'leaderElection.leaderElect: schedulers always elect a leader here'],
    ['a lease', { leaderElection: { leaseDuration: '5s' } }, 'leaderElection.leaseDuration: must be greater than renewDeadline'],
    ['a duration', { leaderElection: { retryPeriod: 'soon' } }, 'leaderElection.retryPeriod: must be a duration, such as 15s'],
    [
      'a back-off',
      { podMaxBackoffSeconds: 2, podInitialBackoffSeconds: 3 },
      'podMaxBackoffSeconds: must not be less than podInitialBackoffSeconds'
    ],
    [
      'a percentage',
      profile({ percentageOfNodesToScore: 101 }),
      'profiles[0].percentageOfNodesToScore: must be a whole number from 0 to 100'
    ],
    ['two without a name', { profiles: [{}, { schedulerName: 'b' }] }, 'profiles[0].schedulerName: is missing'],
    ['a name twice', { profiles: [{ schedulerName: 'b' }, { schedulerName: 'b' }] }, 'profiles[1].schedulerName: b has a profile already'],
    [
      'a plugin',
      profile({ plugins: { score: { enabled: [{ name: 'Mine' }] } } }),
      'profiles[0].plugins.score.enabled[0].name: there is no plugin "Mine"'
    ],
    [
      'a point it has no part in',
      profile({ plugins: { score: { enabled: [{ name: 'NodeName' }] } } }),
      'profiles[0].plugins.score.enabled[0].name: NodeName does not implement score'
    ],
    ['a point', profile({ plugins: { filters: {} } }), 'profiles[0].plugins.filters: is not known'],
    [
      'nobody binds',
      profile({ plugins: { bind: { disabled: [{ name: '*' }] } } }),
      'profiles[0].plugins.bind: cannot do without DefaultBinder'
    ],
    [
      'no preparation',
      profile({ plugins: { preFilter: { disabled: [{ name: 'NodePorts' }] } } }),
      'profiles[0].plugins.preFilter: NodePorts needs it for its filter: disable it there, too'
    ],
    ['arguments of nobody', args('NodeName', {}), 'profiles[0].pluginConfig[0].name: NodeName takes no arguments'],
    ['an argument', args('InterPodAffinity', { weight: 1 }), 'profiles[0].pluginConfig[0].args.weight: is not known'],
    [
      'a strategy',
      args('NodeResourcesFit', { scoringStrategy: { type: 'Best' } }),
      'profiles[0].pluginConfig[0].args.scoringStrategy.type: must be LeastAllocated or MostAllocated or RequestedToCapacityRatio'
    ],
    [
      'no shape',
      args('NodeResourcesFit', { scoringStrategy: { type: 'RequestedToCapacityRatio' } }),
      'profiles[0].pluginConfig[0].args.scoringStrategy.requestedToCapacityRatio.shape: needs at least one point'
    ],
    [
      'defaults of the system and a list',
      args('PodTopologySpread', { defaultConstraints: [{ topologyKey: 'zone', maxSkew: 1, whenUnsatisfiable: 'DoNotSchedule' }] }),
      'profiles[0].pluginConfig[0].args.defaultingType: must be List when there are defaultConstraints'
    ]
  ]
  for (const [what, value, want] of rows) {
    const read = schedulerSettings(Array.isArray(value) ? value : { ...header, ...(value as object) })
    t.equal(read.ok ? 'taken' : read.faults.join('; '), want, what)
  }
})

t.test('which plugins a profile has, with their parts and weights', async t => {
  const off = (...names: string[]): object => ({ disabled: names.map(name => ({ name })) })
  const all =
    'NodeUnschedulable:f NodeName:f TaintToleration:f3 NodeAffinity:f2 NodePorts:f NodeResourcesFit:f1 VolumeRestrictions:f NodeVolumeLimits:f ' +
    'VolumeBinding:f VolumeZone:f PodTopologySpread:f2 InterPodAffinity:f2 DynamicResources:f NodeResourcesBalancedAllocation:1 ImageLocality:1'
  const rows: [string, object, string][] = [
    ['nothing is said', {}, all],
    ['no scores', { preScore: off('*'), score: off('*') }, all.replace(/:f\d/g, ':f').replace(/ \w+:\d/g, '')],
    ['one less', { multiPoint: off('ImageLocality', 'NodeVolumeLimits') }, all.replace(/ (ImageLocality:1|NodeVolumeLimits:f)/g, '')],
    [
      'another weight',
      { score: { enabled: [{ name: 'ImageLocality', weight: 9 }] } },
      all.replace(' ImageLocality:1', '').replace('NodeResourcesBal', 'ImageLocality:9 NodeResourcesBal')
    ],
    [
      'at all points',
      { multiPoint: { enabled: [{ name: 'NodeAffinity', weight: 7 }] } },
      all.replace('Affinity:f2 NodeP', 'Affinity:f7 NodeP')
    ],
    [
      'only these, in this order',
      {
        multiPoint: {
          ...off('*'),
          enabled: ['ImageLocality', 'NodeResourcesFit', 'NodeName', 'PrioritySort', 'DefaultBinder', 'SchedulingGates'].map(name => ({
            name
          }))
        }
      },
      'NodeResourcesFit:f1 NodeName:f ImageLocality:1'
    ],
    ['one is asked first', { filter: { enabled: [{ name: 'NodePorts' }] } }, `NodePorts:f ${all.replace(' NodePorts:f', '')}`]
  ]
  for (const [what, plugins, want] of rows) {
    const [profile] = settingsOf({ profiles: [{ plugins }] }).profiles
    const found = profile?.plugins.map(({ name, filter, score, weight }) => `${name}:${filter ? 'f' : ''}${score ? weight : ''}`)
    t.equal(found?.join(' '), want, what)
  }
})

t.test('what the arguments of plugins change', async t => {
  const zone = (name: string, value: string): Node => node(name, { labels: { 'topology.kubernetes.io/zone': value } })
  const busy = pod('busy', { requests: { cpu: '3', memory: '2Gi', 'example.com/gpu': '1' }, metadata: { labels: { app: 'a' } } })
  const nodes = [zone('x', 'a'), zone('y', 'b'), node('z', { allocatable: { 'example.com/gpu': '2' } })]
  const ask = (name: string, args: object, parts: PodParts, on: Record<string, Pod[]> = { x: [busy] }): string => {
    const { profiles } = settingsOf({ profiles: [{ pluginConfig: [{ name, args }] }] })
    const cluster = clusterOf(nodes, on)
    cluster.workloads.setService('default', 's', { app: 'a' })
    const plugin = explain(info(pod('p', parts)), cluster, profiles[0]?.plugins).plugins.find(one => one.name === name)
    return ['x', 'y', 'z']
      .map(at => plugin?.rejections.get(at)?.[0]?.replace(/.*(enforced|constraints|Insufficient).*/, '$1') ?? plugin?.points.get(at))
      .join(' ')
  }
  const half = { requests: { cpu: '1', memory: '4Gi' } }
  const strategy = (type: string, more: object = {}): object => ({ scoringStrategy: { type, ...more } })
  const shape = [
    { utilization: 0, score: 0 },
    { utilization: 100, score: 10 }
  ]
  const a = { metadata: { labels: { app: 'a' } } }
  const rows: [string, string, object, PodParts, string][] = [
    ['the least taken', 'NodeResourcesFit', {}, half, '12 62 62'],
    ['the most taken', 'NodeResourcesFit', strategy('MostAllocated'), half, '87 37 37'],
    ['of CPU alone', 'NodeResourcesFit', strategy('MostAllocated', { resources: [{ name: 'cpu', weight: 5 }] }), half, '100 25 25'],
    ['by a shape', 'NodeResourcesFit', strategy('RequestedToCapacityRatio', { requestedToCapacityRatio: { shape } }), half, '88 38 38'],
    [
      'a resource of others',
      'NodeResourcesFit',
      { ignoredResourceGroups: ['example.com'] },
      { requests: { 'example.com/gpu': '9' } },
      '47 97 97'
    ],
    ['and of ours', 'NodeResourcesFit', {}, { requests: { 'example.com/gpu': '9' } }, 'Insufficient Insufficient Insufficient'],
    [
      'nodes for everybody',
      'NodeAffinity',
      {
        addedAffinity: {
          requiredDuringSchedulingIgnoredDuringExecution: {
            nodeSelectorTerms: [{ matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: ['x', 'y'] }] }]
          }
        }
      },
      {},
      '  enforced'
    ],
    [
      'copies are spread by rule',
      'PodTopologySpread',
      {
        defaultingType: 'List',
        defaultConstraints: [{ topologyKey: 'topology.kubernetes.io/zone', maxSkew: 1, whenUnsatisfiable: 'DoNotSchedule' }]
      },
      a,
      'constraints  constraints'
    ],
    [
      'three resources',
      'NodeResourcesBalancedAllocation',
      { resources: ['cpu', 'memory', 'example.com/gpu'].map(name => ({ name })) },
      half,
      '87 87 87'
    ]
  ]
  for (const [what, name, args, parts, want] of rows) t.equal(ask(name, args, parts), want, what)
})

t.test('every pod by the profile that it asks for', async t => {
  const { profiles, backOff } = settingsOf({
    podInitialBackoffSeconds: 3,
    profiles: [
      {},
      { schedulerName: 'packer', pluginConfig: [{ name: 'NodeResourcesFit', args: { scoringStrategy: { type: 'MostAllocated' } } }] },
      { schedulerName: 'polite', plugins: { postFilter: { disabled: [{ name: '*' }] } } }
    ].map((one, i) => (i === 0 ? { schedulerName: 'default-scheduler' } : one))
  })
  const scheduler = new Scheduler({ random: seededRandom(1), profiles, backOff })
  for (const name of ['x', 'y']) scheduler.nodeSet(node(name), 0)
  scheduler.podSet(pod('there', { requests: { cpu: '2', memory: '2Gi' }, spec: { nodeName: 'x' } }), 0)
  const decide = (name: string, schedulerName: string, cpu: string): string => {
    scheduler.podSet(pod(name, { requests: { cpu, memory: '1Gi' }, spec: { schedulerName, priority: 5 } }), 0)
    const decision = scheduler.next(0)
    if (decision === undefined) return 'not ours'
    return decision.kind === 'bind' ? decision.nodeName : decision.message
  }
  t.equal(decide('a', 'default-scheduler', '1'), 'y')
  t.equal(decide('b', 'packer', '1'), 'x')
  t.equal(decide('c', 'another', '1'), 'not ours')
  t.equal(decide('d', 'polite', '4'), '0/2 nodes are available: 2 Insufficient cpu.', 'it sends nobody away')
  scheduler.queue.wake(() => true, 0)
  t.strictSame([scheduler.queue.counts().backOff, scheduler.queue.counts().unschedulable], [1, 0])
})
