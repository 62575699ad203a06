import t from 'tap'
import type { Node, Pod } from '../../../../lib/kubernetes/kinds/index.js'
import { explain, parseSchedulerSettings, Scheduler } from '../../../../lib/kubernetes/scheduler/index.js'
import { seededRandom } from '../../../../lib/runtime/std/index.js'
import { clusterOf, info, node, type PodOptions, pod } from './fixtures.js'

const header = { apiVersion: 'kubescheduler.config.k8s.io/v1', kind: 'KubeSchedulerConfiguration' }

function settingsOf(more: object) {
  const read = parseSchedulerSettings({ ...header, ...more })
  if (!read.ok) throw new Error(read.errors.join('; '))
  return read.settings
}

t.test('an invalid, unsupported or unknown scheduler setting is rejected with its path', async t => {
  const profile = (more: object): object => ({ profiles: [more] })
  const one = (more: object): object => ({ urlPrefix: 'http://127.0.0.1:1', ...more })
  const extender = (more: object): object => ({ extenders: [one(more)] })
  const urlMessage = 'must be a URL, such as http://127.0.0.1:8888/scheduler'
  const notExtended = 'is an invalid extended resource name'
  const notRead = 'is read only by the kabuki command: put it into caData'
  const args = (name: string, values: object): object => profile({ pluginConfig: [{ name, args: values }] })
  const rows: [string, unknown, string][] = [
    [
      'a configuration that is not a map',
      [],
      'it: must be a map; apiVersion: must be kubescheduler.config.k8s.io/v1; kind: must be KubeSchedulerConfiguration'
    ],
    ['a wrong apiVersion', { ...header, apiVersion: 'v1' }, 'apiVersion: must be kubescheduler.config.k8s.io/v1'],
    ['an unknown field', { profile: [] }, 'profile: is not known'],
    ['an extender without a URL', { extenders: [{ filterVerb: 'f' }] }, `extenders[0].urlPrefix: ${urlMessage}`],
    [
      'a prioritizing extender without a weight',
      extender({ prioritizeVerb: 'p' }),
      'extenders[0].weight: must have a positive weight applied to it'
    ],
    [
      'an extender that manages a built-in resource',
      extender({ managedResources: [{ name: 'cpu' }] }),
      `extenders[0].managedResources[0].name: ${notExtended}`
    ],
    [
      'two extenders that bind',
      { extenders: [one({ bindVerb: 'b' }), one({ bindVerb: 'b' })] },
      'extenders: only one extender can implement bind'
    ],
    [
      'a TLS file path instead of data',
      extender({ tlsConfig: { caFile: 'ca' } }),
      `extenders[0].tlsConfig.caFile: ${notRead}`
    ],
    [
      'a client connection setting',
      { clientConnection: { kubeconfig: '/k' } },
      'clientConnection.kubeconfig: the scheduler is a part of this cluster: leave it out'
    ],
    [
      'disabled leader election',
      { leaderElection: { leaderElect: false } },
      'leaderElection.leaderElect: schedulers always elect a leader here'
    ],
    [
      'a lease shorter than the renew deadline',
      { leaderElection: { leaseDuration: '5s' } },
      'leaderElection.leaseDuration: must be greater than renewDeadline'
    ],
    [
      'an invalid duration',
      { leaderElection: { retryPeriod: 'soon' } },
      'leaderElection.retryPeriod: must be a duration, such as 15s'
    ],
    [
      'a maximum back-off below the initial one',
      { podMaxBackoffSeconds: 2, podInitialBackoffSeconds: 3 },
      'podMaxBackoffSeconds: must not be less than podInitialBackoffSeconds'
    ],
    [
      'a percentage above 100',
      profile({ percentageOfNodesToScore: 101 }),
      'profiles[0].percentageOfNodesToScore: must be a whole number from 0 to 100'
    ],
    [
      'an unnamed profile among several',
      { profiles: [{}, { schedulerName: 'b' }] },
      'profiles[0].schedulerName: is missing'
    ],
    [
      'a duplicate profile name',
      { profiles: [{ schedulerName: 'b' }, { schedulerName: 'b' }] },
      'profiles[1].schedulerName: b has a profile already'
    ],
    [
      'an unknown plugin',
      profile({ plugins: { score: { enabled: [{ name: 'Mine' }] } } }),
      'profiles[0].plugins.score.enabled[0].name: there is no plugin "Mine"'
    ],
    [
      'a plugin at an extension point that it does not implement',
      profile({ plugins: { score: { enabled: [{ name: 'NodeName' }] } } }),
      'profiles[0].plugins.score.enabled[0].name: NodeName does not implement score'
    ],
    ['an unknown extension point', profile({ plugins: { filters: {} } }), 'profiles[0].plugins.filters: is not known'],
    [
      'a profile without a bind plugin',
      profile({ plugins: { bind: { disabled: [{ name: '*' }] } } }),
      'profiles[0].plugins.bind: cannot do without DefaultBinder'
    ],
    [
      'a filter without its preFilter',
      profile({ plugins: { preFilter: { disabled: [{ name: 'NodePorts' }] } } }),
      'profiles[0].plugins.preFilter: NodePorts needs it for its filter: disable it there, too'
    ],
    [
      'arguments for a plugin that takes none',
      args('NodeName', {}),
      'profiles[0].pluginConfig[0].name: NodeName takes no arguments'
    ],
    [
      'an unknown plugin argument',
      args('InterPodAffinity', { weight: 1 }),
      'profiles[0].pluginConfig[0].args.weight: is not known'
    ],
    [
      'an unknown scoring strategy',
      args('NodeResourcesFit', { scoringStrategy: { type: 'Best' } }),
      'profiles[0].pluginConfig[0].args.scoringStrategy.type: must be LeastAllocated or MostAllocated or RequestedToCapacityRatio'
    ],
    [
      'RequestedToCapacityRatio without a shape',
      args('NodeResourcesFit', { scoringStrategy: { type: 'RequestedToCapacityRatio' } }),
      'profiles[0].pluginConfig[0].args.scoringStrategy.requestedToCapacityRatio.shape: needs at least one point'
    ],
    [
      'defaultConstraints with system defaulting',
      args('PodTopologySpread', {
        defaultConstraints: [{ topologyKey: 'zone', maxSkew: 1, whenUnsatisfiable: 'DoNotSchedule' }]
      }),
      'profiles[0].pluginConfig[0].args.defaultingType: must be List when there are defaultConstraints'
    ]
  ]
  for (const [title, value, expected] of rows) {
    const read = parseSchedulerSettings(Array.isArray(value) ? value : { ...header, ...(value as object) })
    t.equal(read.ok ? 'taken' : read.errors.join('; '), expected, title)
  }
})

t.test("a profile's configuration determines its plugins, their order and their weights", async t => {
  const off = (...names: string[]): object => ({ disabled: names.map(name => ({ name })) })
  const all =
    'NodeUnschedulable:f NodeName:f TaintToleration:f3 NodeAffinity:f2 NodePorts:f NodeResourcesFit:f1 VolumeRestrictions:f NodeVolumeLimits:f ' +
    'VolumeBinding:f VolumeZone:f PodTopologySpread:f2 InterPodAffinity:f2 DynamicResources:f NodeResourcesBalancedAllocation:1 ImageLocality:1'
  const rows: [string, object, string][] = [
    ['the default plugins', {}, all],
    [
      'all scoring is disabled',
      { preScore: off('*'), score: off('*') },
      all.replace(/:f\d/g, ':f').replace(/ \w+:\d/g, '')
    ],
    [
      'plugins are disabled at all points',
      { multiPoint: off('ImageLocality', 'NodeVolumeLimits') },
      all.replace(/ (ImageLocality:1|NodeVolumeLimits:f)/g, '')
    ],
    [
      'a score weight is overridden',
      { score: { enabled: [{ name: 'ImageLocality', weight: 9 }] } },
      all.replace(' ImageLocality:1', '').replace('NodeResourcesBal', 'ImageLocality:9 NodeResourcesBal')
    ],
    [
      'a weight is set through multiPoint',
      { multiPoint: { enabled: [{ name: 'NodeAffinity', weight: 7 }] } },
      all.replace('Affinity:f2 NodeP', 'Affinity:f7 NodeP')
    ],
    [
      'only the listed plugins are enabled, in order',
      {
        multiPoint: {
          ...off('*'),
          enabled: [
            'ImageLocality',
            'NodeResourcesFit',
            'NodeName',
            'PrioritySort',
            'DefaultBinder',
            'SchedulingGates'
          ].map(name => ({
            name
          }))
        }
      },
      'NodeResourcesFit:f1 NodeName:f ImageLocality:1'
    ],
    [
      'an explicitly enabled filter runs first',
      { filter: { enabled: [{ name: 'NodePorts' }] } },
      `NodePorts:f ${all.replace(' NodePorts:f', '')}`
    ]
  ]
  for (const [title, plugins, expected] of rows) {
    const [profile] = settingsOf({ profiles: [{ plugins }] }).profiles
    const found = profile?.plugins.map(
      ({ name, filter, score, weight }) => `${name}:${filter ? 'f' : ''}${score ? weight : ''}`
    )
    t.equal(found?.join(' '), expected, title)
  }
})

t.test('plugin arguments change how nodes are filtered and scored', async t => {
  const zone = (name: string, value: string): Node => node(name, { labels: { 'topology.kubernetes.io/zone': value } })
  const busy = pod('busy', {
    requests: { cpu: '3', memory: '2Gi', 'example.com/gpu': '1' },
    metadata: { labels: { app: 'a' } }
  })
  const nodes = [zone('x', 'a'), zone('y', 'b'), node('z', { allocatable: { 'example.com/gpu': '2' } })]
  const evaluate = (
    name: string,
    args: object,
    options: PodOptions,
    on: Record<string, Pod[]> = { x: [busy] }
  ): string => {
    const { profiles } = settingsOf({ profiles: [{ pluginConfig: [{ name, args }] }] })
    const cluster = clusterOf(nodes, on)
    cluster.workloads.setService('default', 's', { app: 'a' })
    const plugin = explain(info(pod('p', options)), cluster, profiles[0]?.plugins).plugins.find(
      one => one.name === name
    )
    return ['x', 'y', 'z']
      .map(
        at =>
          plugin?.rejections.get(at)?.[0]?.replace(/.*(enforced|constraints|Insufficient).*/, '$1') ??
          plugin?.points.get(at)
      )
      .join(' ')
  }
  const half = { requests: { cpu: '1', memory: '4Gi' } }
  const strategy = (type: string, more: object = {}): object => ({ scoringStrategy: { type, ...more } })
  const shape = [
    { utilization: 0, score: 0 },
    { utilization: 100, score: 10 }
  ]
  const a = { metadata: { labels: { app: 'a' } } }
  const rows: [string, string, object, PodOptions, string][] = [
    ['LeastAllocated scoring', 'NodeResourcesFit', {}, half, '12 62 62'],
    ['MostAllocated scoring', 'NodeResourcesFit', strategy('MostAllocated'), half, '87 37 37'],
    [
      'MostAllocated scoring by CPU only',
      'NodeResourcesFit',
      strategy('MostAllocated', { resources: [{ name: 'cpu', weight: 5 }] }),
      half,
      '100 25 25'
    ],
    [
      'RequestedToCapacityRatio scoring',
      'NodeResourcesFit',
      strategy('RequestedToCapacityRatio', { requestedToCapacityRatio: { shape } }),
      half,
      '88 38 38'
    ],
    [
      'an ignored resource group is not checked',
      'NodeResourcesFit',
      { ignoredResourceGroups: ['example.com'] },
      { requests: { 'example.com/gpu': '9' } },
      '47 97 97'
    ],
    [
      'other extended resources are checked',
      'NodeResourcesFit',
      {},
      { requests: { 'example.com/gpu': '9' } },
      'Insufficient Insufficient Insufficient'
    ],
    [
      'addedAffinity applies to every pod',
      'NodeAffinity',
      {
        addedAffinity: {
          requiredDuringSchedulingIgnoredDuringExecution: {
            nodeSelectorTerms: [
              { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: ['x', 'y'] }] }
            ]
          }
        }
      },
      {},
      '  enforced'
    ],
    [
      'default constraints spread replicas',
      'PodTopologySpread',
      {
        defaultingType: 'List',
        defaultConstraints: [
          { topologyKey: 'topology.kubernetes.io/zone', maxSkew: 1, whenUnsatisfiable: 'DoNotSchedule' }
        ]
      },
      a,
      'constraints  constraints'
    ],
    [
      'balanced allocation over three resources',
      'NodeResourcesBalancedAllocation',
      { resources: ['cpu', 'memory', 'example.com/gpu'].map(name => ({ name })) },
      half,
      '87 87 87'
    ]
  ]
  for (const [title, name, args, options, expected] of rows) t.equal(evaluate(name, args, options), expected, title)
})

t.test('each pod is scheduled with the profile that it names', async t => {
  const { profiles, backOff } = settingsOf({
    podInitialBackoffSeconds: 3,
    profiles: [
      {},
      {
        schedulerName: 'packer',
        pluginConfig: [{ name: 'NodeResourcesFit', args: { scoringStrategy: { type: 'MostAllocated' } } }]
      },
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
  t.equal(
    decide('d', 'polite', '4'),
    '0/2 nodes are available: 2 Insufficient cpu.',
    'a profile without postFilter plugins does not preempt'
  )
  scheduler.queue.wake(() => true, 0)
  t.strictSame([scheduler.queue.counts().backOff, scheduler.queue.counts().unschedulable], [1, 0])
})
