// Defines which folder may import which, where each npm package may be imported, and the exceptions to the lint rules.
//
// This file is data. A new folder is one row of `layout`, and a new package is one entry in a row. Every exception
// needs a reason.

export interface Folder {
  /** The folders whose entry point this folder may import. All must come earlier in `layout`. */
  readonly imports: readonly string[]
  /** The folders from which this folder may import only types, such as the protocol of an actor that it calls. */
  readonly types?: readonly string[]
  readonly packages?: readonly string[]
  /** If set, the folder may import `node:*`, await promises and read the clock. All other folders are pure. */
  readonly node?: true
  /**
   * The subfolders and files of a large folder, from the lowest level up. Each may import only earlier ones. Unlisted
   * files come last.
   */
  readonly parts?: readonly string[]
  /** If set, the folder's parts may import each other's types in any direction. */
  readonly partsShareTypes?: true
}

/** Lists folders of one layer, as in `of('store', 'raft wal')`. */
const of = (layer: string, names: string): string[] => names.match(/\S+/g)?.map(name => `lib/${layer}/${name}`) ?? []

/** The layers, from the bottom up. The rows of `layout` follow this order, so no layer imports a higher one. */
export const layers: readonly string[] = [
  ...['runtime', 'io', 'store', 'kubernetes', 'containers', 'faults', 'observability', 'tools'].map(
    name => `lib/${name}`
  ),
  'actors',
  ...['hosts', 'testing'].map(name => `lib/${name}`),
  ...['lib', 'bin', 'build', 'examples', 'bench', 'test']
]

/** Every folder that may import `node:*` may also import this one. */
export const platformLayer = 'lib/runtime/platform'

const base = of('runtime', 'std actor')

/**
 * The row for an I/O port's folder, which holds its protocol and its simulated implementation. `uses` names other
 * folders of `lib/io`.
 */
const port = (name: string, uses = ''): Record<string, Folder> => ({
  [`lib/io/${name}`]: { imports: [...base, ...of('io', uses)], types: of('runtime', 'trace sim') }
})

/** The row for an I/O port's real implementation on Node. */
const nodePort = (
  name: string,
  uses = '',
  packages: readonly string[] = [],
  parts?: string
): Record<string, Folder> => ({
  [`lib/io/${name}/node`]: {
    imports: [...base, 'lib/runtime/threads', ...of('io', `${name} ${uses}`)],
    packages,
    node: true,
    ...(parts !== undefined && { parts: parts.split(' ') })
  }
})

const protocols = {
  ...port('control'),
  ...port('crypto'),
  ...port('disk'),
  ...port('driver-directories'),
  ...port('config-and-log-files'),
  ...port('text-files'),
  ...port('process'),
  ...port('resources'),
  ...port('trace'),
  ...port('sockets'),
  ...port('dns', 'sockets'),
  ...port('http', 'sockets'),
  ...port('grpc', 'sockets'),
  ...port('grpc-client'),
  ...port('grpc-health', 'sockets'),
  ...port('local-grpc')
}

const nodeImplementations: Record<string, Folder> = {
  'lib/io/network': { imports: [...base, 'lib/runtime/threads', 'lib/io/sockets'], node: true },
  'lib/io/api-transport/node': { imports: ['lib/runtime/std'], node: true },
  'lib/io/namespace/node': { imports: [], node: true },
  'lib/io/crypto/node/x509': { imports: [...base, 'lib/runtime/asn1', 'lib/io/crypto'], node: true },
  ...nodePort('control'),
  ...nodePort('crypto', 'crypto/node/x509', ['@noble/ciphers']),
  ...nodePort('disk'),
  ...nodePort('driver-directories'),
  ...nodePort('config-and-log-files'),
  ...nodePort('text-files'),
  ...nodePort('process'),
  ...nodePort('resources'),
  ...nodePort('trace'),
  ...nodePort('sockets', 'network'),
  ...nodePort('dns', 'network sockets sockets/node'),
  ...nodePort(
    'http',
    'network sockets namespace/node',
    ['ws'],
    'response-body large-body-limiter idle-gc backlog-monitor exchange decline-upgrade http2 streams'
  ),
  ...nodePort('grpc', 'network'),
  'lib/io/grpc/client': { imports: [...base, 'lib/io/grpc'], node: true },
  ...nodePort('grpc-client', 'grpc grpc/client network'),
  ...nodePort('grpc-health', 'grpc/client network grpc'),
  ...nodePort('local-grpc', 'grpc grpc/client')
}

const ports = [...base, ...Object.keys(protocols)]
const realPorts = [...ports, 'lib/runtime/threads', ...Object.keys(nodeImplementations)]
const api = of('kubernetes', 'feature-gates manager-flags names object usage kinds')
const component = [...ports, ...api, ...of('kubernetes', 'network volumes devices client')]
const state = of('store', 'storage mvcc member')

/** The folders, from the bottom up. Each may import only folders that come before it in this table. */
export const layout: Readonly<Record<string, Folder>> = {
  'lib/runtime/std': { imports: [], packages: ['@exodus/bytes', '@noble/hashes', '@peculiar/utils', 'word-wrap'] },
  'lib/runtime/asn1': {
    imports: [],
    packages: ['@peculiar/asn1-csr', '@peculiar/asn1-rsa', '@peculiar/asn1-schema', '@peculiar/asn1-x509', 'asn1js']
  },
  'lib/runtime/pool': { imports: [], node: true },
  [platformLayer]: { imports: ['lib/runtime/std'], packages: ['open', 'shlex'], node: true },
  'lib/runtime/trace': { imports: ['lib/runtime/std'] },
  'lib/runtime/actor': { imports: ['lib/runtime/std'], types: ['lib/runtime/trace'] },
  'lib/runtime/supervisor': { imports: base },
  'lib/runtime/protobuf': { imports: ['lib/runtime/std'], packages: ['protobufjs'] },
  'lib/runtime/sim': { imports: [...base, 'lib/runtime/trace'] },
  'lib/runtime/threads': {
    imports: [...base, 'lib/runtime/trace'],
    packages: ['comlink', 'msgpackr', 'nanoid', 'piscina'],
    node: true,
    parts: 'clocks disk control-protocol links trace history strip-preload-options remote-calls main'.split(' '),
    partsShareTypes: true
  },

  ...protocols,
  'lib/io/simulated': { imports: ports, types: ['lib/runtime/sim'] },
  ...nodeImplementations,

  'lib/store/storage': { imports: base },
  'lib/store/raft': { imports: ['lib/runtime/std'] },
  'lib/store/wal': { imports: ['lib/runtime/std'] },
  'lib/store/auth': { imports: ['lib/runtime/std'] },
  'lib/store/mvcc': { imports: ['lib/runtime/std', 'lib/store/auth'], packages: ['sorted-btree'] },
  'lib/store/member': { imports: [...ports, ...of('store', 'storage raft wal auth mvcc')] },
  'lib/store/operations': { imports: ['lib/runtime/actor', 'lib/store/member'], types: ['lib/runtime/trace'] },
  'lib/store/etcd': { imports: [...ports, 'lib/runtime/protobuf', ...state] },
  'lib/store/etcd-storage': { imports: [...ports, 'lib/runtime/protobuf', 'lib/store/storage'] },

  'lib/kubernetes/manager-flags': { imports: [] },
  'lib/kubernetes/feature-gates': { imports: ['lib/runtime/std'] },
  'lib/kubernetes/names': { imports: [] },
  'lib/kubernetes/object': { imports: ['lib/runtime/std'], types: ['lib/kubernetes/feature-gates'] },
  'lib/kubernetes/yaml': { imports: ['lib/runtime/std', 'lib/kubernetes/object'], packages: ['yaml'] },
  'lib/kubernetes/cel': {
    imports: ['lib/runtime/std', ...of('kubernetes', 'feature-gates object')],
    packages: ['re2js']
  },
  'lib/kubernetes/openapi': {
    imports: ['lib/runtime/std', 'lib/runtime/protobuf', ...of('kubernetes', 'names object')]
  },
  'lib/kubernetes/exec': { imports: ['lib/kubernetes/object'] },
  'lib/kubernetes/usage': { imports: ['lib/kubernetes/object'] },
  'lib/kubernetes/costs': { imports: base, types: of('store', 'mvcc member') },
  'lib/kubernetes/kinds': {
    imports: [...of('runtime', 'std asn1'), ...of('kubernetes', 'feature-gates names object usage cel')],
    packages: ['re2js']
  },
  'lib/kubernetes/aspects': {
    imports: ['lib/kubernetes/object'],
    types: ['lib/runtime/actor', 'lib/kubernetes/kinds']
  },
  'lib/kubernetes/network': { imports: ports },
  'lib/kubernetes/container-environment': {
    imports: ['lib/runtime/std', ...of('kubernetes', 'names object network kinds')]
  },
  'lib/kubernetes/volumes': {
    imports: ['lib/runtime/std', ...of('kubernetes', 'names object')],
    types: ['lib/kubernetes/kinds']
  },
  'lib/kubernetes/devices': {
    imports: ['lib/runtime/std', ...of('kubernetes', 'feature-gates object cel')],
    types: ['lib/kubernetes/kinds']
  },
  'lib/kubernetes/network/ingress-router/node': { imports: [...realPorts, 'lib/kubernetes/network'], node: true },
  'lib/kubernetes/client': { imports: [...base, ...api, 'lib/kubernetes/aspects'] },
  'lib/kubernetes/flood': { imports: [...base, ...of('kubernetes', 'names client')], types: ['lib/kubernetes/object'] },
  'lib/kubernetes/health': {
    imports: [...base, ...of('kubernetes', 'names object')],
    types: ['lib/runtime/trace', ...of('kubernetes', 'network flood')]
  },
  'lib/kubernetes/roles': { imports: [], types: of('kubernetes', 'feature-gates kinds') },
  'lib/kubernetes/scheduler': {
    imports: [...component, 'lib/kubernetes/costs'],
    parts: [
      'framework',
      'dra',
      'volumes',
      'cache',
      'plugins',
      'queue',
      'config',
      'filter-and-score',
      'extenders',
      'pre-bind',
      'loop'
    ],
    partsShareTypes: true // Plugins receive the cache, which in turn uses the framework's types.
  },
  // Controllers use the scheduler's code to find the nodes that a pod fits on.
  'lib/kubernetes/controllers': { imports: [...component, ...of('kubernetes', 'roles scheduler')] },
  // The API server imports only the controllers' metadata, for their accounts and roles.
  'lib/kubernetes/apiserver': {
    imports: [
      ...ports,
      'lib/runtime/protobuf',
      'lib/store/storage',
      ...api,
      ...of('kubernetes', 'aspects costs network health openapi cel yaml exec roles controllers')
    ],
    types: ['lib/kubernetes/client'], // The client folder defines the protocol for calling the API with actor messages.
    packages: ['sorted-btree'],
    parts: [
      ...[
        'context',
        'resources',
        'storage',
        'remote',
        'authentication',
        'request',
        'history',
        'cpu',
        'authorization',
        'audit',
        'flowcontrol',
        'aggregation'
      ],
      ...[
        'crd',
        'apply',
        'real-nodes',
        'admission',
        'verbs',
        'subresources',
        'virtual',
        'monitoring',
        'discovery',
        'bootstrap',
        'filters'
      ],
      ...['faults', 'options', 'graceful-shutdown', 'component-wiring']
    ]
  },
  // The kubelet uses the scheduler's checks to admit pods.
  'lib/kubernetes/kubelet': {
    imports: [
      'lib/runtime/trace',
      ...component,
      'lib/runtime/protobuf',
      ...of('kubernetes', 'yaml scheduler container-environment')
    ],
    parts: [
      ...[
        'sandbox-and-container-config',
        'container-runtime-interface',
        'container-state-snapshot',
        'timing',
        'sync-retries',
        'crash-back-off',
        'pod-sync-plan',
        'pod-faults',
        'pod-worker-dependencies',
        'recorded-errors',
        'pod-history',
        'status',
        'inputs',
        'probes',
        'static-pods',
        'node'
      ],
      ...['admission', 'eviction', 'plugins', 'volumes', 'containers', 'pods', 'server']
    ],
    partsShareTypes: true // `PodHost` refers to the types of everything that the kubelet provides to its pods.
  },
  'lib/kubernetes/proxy': { imports: component },
  'lib/kubernetes/fabric': { imports: [...component, 'lib/kubernetes/proxy'] },
  'lib/kubernetes/topology': {
    imports: [...base, ...of('kubernetes', 'feature-gates manager-flags names network object')],
    types: [
      'lib/runtime/supervisor',
      'lib/io/sockets',
      'lib/store/etcd-storage',
      ...of('kubernetes', 'client apiserver scheduler controllers kubelet proxy')
    ]
  },

  'lib/containers/registry': { imports: ['lib/runtime/std'] },
  'lib/containers/registry/node': {
    imports: ['lib/runtime/std', 'lib/io/network', 'lib/containers/registry'],
    node: true
  },
  'lib/containers/image-store': { imports: ['lib/runtime/std', 'lib/containers/registry'] },
  'lib/containers/image-store/node': {
    imports: [
      'lib/runtime/std',
      ...of('io', 'network namespace/node'),
      ...of('containers', 'registry registry/node image-store')
    ],
    packages: ['tar-stream'],
    node: true
  },
  'lib/containers/shell': { imports: ports, types: ['lib/kubernetes/kubelet'] },
  'lib/containers/directories': {
    imports: ['lib/runtime/std', 'lib/runtime/threads'],
    types: ['lib/kubernetes/kubelet'],
    node: true
  },
  'lib/containers/host-program': { imports: ports, types: ['lib/kubernetes/kubelet', 'lib/kubernetes/topology'] },
  'lib/containers/host-program/node': {
    imports: [...realPorts, ...of('containers', 'host-program directories')],
    types: ['lib/kubernetes/kubelet'],
    node: true
  },
  'lib/containers/js-module': { imports: ports, types: ['lib/kubernetes/kubelet'] },
  'lib/containers/filesystem': {
    imports: [...base, 'lib/runtime/threads', ...of('containers', 'shell directories')],
    types: ['lib/kubernetes/kubelet'],
    packages: ['just-bash', 'msgpackr'],
    node: true
  },
  'lib/containers/shell/node': {
    imports: [...realPorts, 'lib/kubernetes/network', ...of('containers', 'shell filesystem')],
    types: ['lib/kubernetes/kubelet'],
    packages: ['diff', 'just-bash', 're2js', 'text-table'],
    parts: ['system', 'client-stdin', 'terminal', 'programs', 'language'],
    partsShareTypes: true,
    node: true
  },
  'lib/containers/js-module/node': {
    imports: [...realPorts, ...of('containers', 'js-module host-program/node')],
    types: ['lib/kubernetes/kubelet'],
    node: true
  },
  'lib/containers/images': {
    imports: [...component, ...of('containers', 'registry shell host-program')],
    types: ['lib/kubernetes/kubelet', 'lib/kubernetes/topology']
  },
  'lib/containers/cpu': {
    imports: [...base, 'lib/kubernetes/names'],
    types: of('kubernetes', 'container-environment kubelet')
  },
  'lib/containers/runtime': { imports: [...component, 'lib/containers/registry'], types: ['lib/kubernetes/kubelet'] },
  'lib/containers/runtime/node': { imports: [...realPorts, ...of('containers', 'runtime directories')], node: true },
  'lib/containers/stand-in': {
    imports: [
      ...component,
      'lib/kubernetes/kubelet',
      ...of('containers', 'cpu runtime shell host-program js-module images')
    ]
  },
  'lib/containers/simulated': {
    imports: [
      'lib/kubernetes/container-environment',
      ...component,
      'lib/kubernetes/kubelet',
      ...of('containers', 'cpu runtime')
    ]
  },
  'lib/containers/node-runtimes': {
    imports: [...base, 'lib/kubernetes/kubelet', ...of('containers', 'images cpu runtime stand-in simulated')]
  },
  'lib/containers/pod-network': { imports: [...ports, 'lib/kubernetes/network'], types: ['lib/kubernetes/kubelet'] },
  'lib/containers/pod-network/node': {
    imports: [...realPorts, 'lib/kubernetes/network', 'lib/containers/pod-network'],
    node: true
  },
  'lib/containers/faulty-volume': { imports: ['lib/runtime/std'], types: ['lib/runtime/actor'] },
  'lib/containers/faulty-volume/node': {
    imports: ['lib/runtime/std', ...of('containers', 'directories faulty-volume')],
    types: ['lib/runtime/actor'],
    node: true
  },
  'lib/containers/runc/volumes': {
    imports: [
      'lib/runtime/std',
      'lib/io/namespace/node',
      ...of('containers', 'directories faulty-volume faulty-volume/node')
    ],
    types: ['lib/kubernetes/kubelet'],
    node: true
  },
  'lib/containers/runc/cgroups': {
    imports: ['lib/containers/directories'],
    types: ['lib/kubernetes/kubelet'],
    packages: ['shlex'],
    node: true
  },
  'lib/containers/runc': {
    imports: [...ports, 'lib/containers/runtime'],
    types: ['lib/kubernetes/kubelet', 'lib/containers/registry']
  },
  'lib/containers/runc/node': {
    imports: [
      ...realPorts,
      ...of(
        'containers',
        'directories faulty-volume image-store image-store/node pod-network/node runc runc/volumes runc/cgroups'
      )
    ],
    types: ['lib/kubernetes/kubelet'],
    packages: ['shlex'],
    node: true
  },

  'lib/faults': {
    imports: [...base, ...of('kubernetes', 'names object')],
    types: ['lib/runtime/trace', ...of('kubernetes', 'apiserver kubelet flood')],
    packages: ['fastest-levenshtein', 'shlex']
  },
  'lib/faults/sim': {
    imports: [
      ...base,
      'lib/runtime/sim',
      ...of('io', 'sockets simulated'),
      ...of('kubernetes', 'client health network'),
      'lib/containers/runtime',
      'lib/faults'
    ],
    types: ['lib/runtime/trace', ...of('kubernetes', 'apiserver kubelet')]
  },
  'lib/faults/threads': {
    imports: [...base, 'lib/runtime/threads', 'lib/faults'],
    types: ['lib/runtime/trace'],
    node: true
  },

  'lib/observability/monitoring': {
    imports: [
      ...ports,
      ...of('store', 'etcd member'),
      ...of('kubernetes', 'feature-gates object client controllers'),
      'lib/kubernetes/topology'
    ],
    types: ['lib/kubernetes/scheduler']
  },
  'lib/observability/history/why': {
    imports: ['lib/runtime/std', ...of('kubernetes', 'names object'), 'lib/faults'],
    types: of('runtime', 'trace actor')
  },
  'lib/observability/history/compare': {
    imports: ['lib/runtime/std', 'lib/kubernetes/object', 'lib/observability/history/why'],
    types: ['lib/runtime/trace']
  },
  'lib/observability/history/cluster': {
    imports: [...of('runtime', 'std trace'), 'lib/store/storage', 'lib/observability/history/why']
  },
  'lib/observability/history/otlp': {
    imports: ['lib/runtime/std', ...of('observability/history', 'why cluster')],
    types: ['lib/runtime/trace']
  },
  'lib/observability/history/story': {
    imports: [
      'lib/runtime/std',
      ...of('kubernetes', 'names object health'),
      ...of('observability/history', 'why cluster')
    ],
    types: ['lib/runtime/trace']
  },

  'lib/tools/manifests': { imports: ['lib/runtime/std', ...of('kubernetes', 'feature-gates names object yaml')] },
  'lib/tools/manifests/node': {
    imports: ['lib/runtime/std', ...of('kubernetes', 'feature-gates object'), 'lib/tools/manifests'],
    node: true
  },
  'lib/tools/exports': {
    imports: [
      'lib/runtime/std',
      'lib/store/mvcc',
      ...of('kubernetes', 'feature-gates names object yaml kinds network container-environment volumes topology'),
      'lib/tools/manifests'
    ],
    types: ['lib/containers/simulated']
  },
  'lib/tools/exports/node': {
    imports: [
      'lib/runtime/std',
      'lib/io/resources/node',
      ...of('kubernetes', 'feature-gates object'),
      ...of('tools', 'manifests manifests/node exports')
    ],
    node: true
  },
  'lib/tools/findings': { imports: ['lib/runtime/std'] },
  'lib/tools/findings/node': { imports: ['lib/runtime/std', 'lib/tools/findings'], node: true },
  'lib/tools/checkers': { imports: [...base, 'lib/runtime/trace', ...of('store', 'storage mvcc'), ...api] },
  'lib/tools/sim-command/workloads': {
    imports: [
      ...ports,
      'lib/runtime/sim',
      'lib/io/simulated',
      ...state,
      ...api,
      'lib/kubernetes/client',
      'lib/faults',
      'lib/faults/sim',
      'lib/tools/checkers'
    ]
  },
  'lib/tools/sim-command/search': {
    imports: [...base, 'lib/tools/checkers', 'lib/tools/sim-command/workloads'],
    types: of('runtime', 'sim threads'),
    node: true
  },
  'lib/tools/chaos/probe': {
    imports: [
      'lib/runtime/trace',
      ...base,
      'lib/io/dns',
      ...of('kubernetes', 'container-environment kinds network proxy')
    ],
    types: ['lib/io/sockets', 'lib/kubernetes/kubelet']
  },
  'lib/tools/chaos/service-flood': {
    imports: [
      ...base,
      ...of('kubernetes', 'client flood proxy'),
      ...of('containers', 'cpu runtime'),
      'lib/faults',
      'lib/tools/chaos/probe'
    ],
    types: ['lib/io/sockets', ...of('kubernetes', 'kinds fabric')]
  },
  'lib/tools/chaos/clients': { imports: ['lib/runtime/actor'], types: ['lib/io/http'], packages: ['shlex'] },
  'lib/tools/chaos/diagnosis': {
    imports: [
      'lib/kubernetes/container-environment',
      'lib/kubernetes/health',
      'lib/kubernetes/object',
      'lib/tools/chaos/probe'
    ],
    types: ['lib/runtime/trace', 'lib/kubernetes/kinds']
  },
  'lib/tools/chaos/losses': {
    imports: ['lib/runtime/std', 'lib/kubernetes/object', 'lib/tools/findings', 'lib/tools/chaos/diagnosis'],
    types: ['lib/kubernetes/kinds']
  },
  'lib/tools/chaos/gaps': {
    imports: ['lib/runtime/std', 'lib/kubernetes/object', ...of('tools/chaos', 'diagnosis losses')],
    types: ['lib/kubernetes/kinds', ...of('tools', 'manifests exports')]
  },
  'lib/tools/chaos/experiment': {
    imports: [
      'lib/tools/exports',
      ...of('tools/chaos', 'losses gaps'),
      'lib/store/operations',
      'lib/runtime/trace',
      'lib/observability/history/why',
      'lib/kubernetes/container-environment',
      'lib/tools/chaos/diagnosis',
      'lib/tools/chaos/clients',
      ...of('runtime', 'std'),
      ...of('kubernetes', 'feature-gates manager-flags names object yaml health client'),
      'lib/faults',
      'lib/tools/checkers',
      'lib/tools/chaos/probe',
      'lib/tools/manifests',
      'lib/tools/findings',
      'lib/kubernetes/topology'
    ],
    types: ['lib/runtime/actor', 'lib/kubernetes/kinds']
  },
  'lib/tools/study/report': { imports: [], types: ['lib/observability/history/why'] },
  'lib/tools/study': {
    types: ['lib/tools/study/report'],
    imports: [
      'lib/runtime/std',
      ...of('kubernetes', 'object yaml'),
      'lib/faults',
      ...of('observability/history', 'why compare'),
      'lib/tools/chaos/experiment'
    ]
  },
  'lib/tools/study/node': {
    imports: ['lib/runtime/std', 'lib/tools/study'],
    types: ['lib/tools/study/report'],
    packages: ['@observablehq/plot', 'linkedom'],
    node: true
  },
  'lib/tools/chaos/scenarios': {
    imports: [
      'lib/runtime/trace',
      'lib/kubernetes/container-environment',
      'lib/runtime/std',
      ...of('kubernetes', 'object yaml names network usage'),
      'lib/io/sockets',
      ...of('tools/chaos', 'probe diagnosis losses gaps experiment'),
      'lib/tools/manifests',
      'lib/tools/findings'
    ],
    types: ['lib/kubernetes/kinds', 'lib/kubernetes/topology', 'lib/tools/exports']
  },

  'lib/tools/user-actors/entry-point': { imports: base },
  'lib/tools/user-actors/fault-steps': { imports: base, types: ['lib/runtime/sim', 'lib/faults/sim'] },
  'lib/tools/user-actors': {
    imports: [
      ...base,
      'lib/io/disk',
      'lib/faults',
      'lib/faults/sim',
      'lib/tools/checkers',
      ...of('tools/user-actors', 'entry-point fault-steps')
    ],
    types: ['lib/runtime/sim']
  },
  'lib/tools/user-actors/search': {
    imports: [...base, 'lib/faults', 'lib/tools/user-actors', 'lib/tools/user-actors/fault-steps'],
    types: ['lib/runtime/sim']
  },
  'lib/tools/user-actors/controller': {
    imports: [...base, ...of('kubernetes', 'object client'), 'lib/tools/user-actors'],
    types: ['lib/kubernetes/controllers', 'lib/tools/user-actors/entry-point']
  },
  'lib/tools/user-actors/node': {
    imports: ['lib/runtime/std', 'lib/tools/user-actors', 'lib/tools/user-actors/controller'],
    types: ['lib/kubernetes/topology'],
    packages: ['acorn', 'sucrase'],
    node: true
  },
  'lib/tools/user-actors/threads': {
    imports: [
      ...base,
      'lib/runtime/threads',
      'lib/io/disk/node',
      'lib/faults',
      'lib/faults/threads',
      'lib/tools/user-actors',
      'lib/tools/user-actors/node'
    ],
    types: ['lib/runtime/trace'],
    node: true
  },

  'lib/tools/chaos/runner': {
    imports: [
      'lib/tools/exports/node',
      'lib/io/api-transport/node',
      'lib/runtime/pool',
      'lib/runtime/trace',
      ...base,
      'lib/io/process/node',
      ...api,
      'lib/io/resources/node',
      ...of('kubernetes', 'feature-gates health client'),
      'lib/faults',
      'lib/tools/chaos/probe',
      'lib/tools/checkers',
      'lib/tools/sim-command/workloads',
      'lib/tools/chaos/experiment',
      'lib/tools/manifests',
      'lib/tools/manifests/node',
      'lib/tools/findings',
      'lib/tools/findings/node',
      'lib/runtime/threads',
      'lib/kubernetes/yaml',
      'lib/containers/directories',
      'lib/tools/study',
      'lib/tools/user-actors/node',
      'lib/tools/chaos/gaps',
      'lib/tools/chaos/scenarios'
    ],
    types: ['lib/tools/chaos/diagnosis', 'lib/tools/exports'],
    node: true
  },

  'lib/tools/dashboard/access': { imports: [], types: ['lib/io/http'] },
  'lib/tools/dashboard/actions': { imports: ['lib/faults', 'lib/kubernetes/names'], types: ['lib/runtime/trace'] },
  'lib/tools/dashboard/manifests': {
    imports: [
      ...base,
      ...of('kubernetes', 'names object client yaml'),
      'lib/tools/dashboard/actions',
      'lib/tools/manifests'
    ]
  },
  'lib/tools/dashboard/stream': { imports: ['lib/runtime/std', 'lib/runtime/trace'] },
  'lib/tools/dashboard/live': {
    imports: [
      ...ports,
      'lib/runtime/trace',
      'lib/store/storage',
      ...of('kubernetes', 'object client apiserver'),
      'lib/observability/history/cluster',
      ...of('tools/dashboard', 'access actions manifests stream')
    ]
  },
  'lib/tools/dashboard/playground': {
    imports: [
      ...base,
      ...of('runtime', 'trace sim'),
      'lib/faults',
      'lib/faults/sim',
      'lib/tools/user-actors',
      'lib/tools/user-actors/fault-steps',
      'lib/observability/history/cluster',
      ...of('tools/dashboard', 'actions manifests')
    ],
    types: ['lib/tools/chaos/experiment', 'lib/tools/study']
  },
  'lib/tools/dashboard/experiment-file': {
    imports: [
      'lib/runtime/std',
      'lib/faults',
      ...of('kubernetes', 'health object yaml'),
      ...of('observability/history', 'why story'),
      ...of('tools/dashboard', 'actions manifests playground')
    ],
    types: ['lib/runtime/trace', 'lib/observability/history/cluster']
  },
  'lib/tools/dashboard/views': {
    imports: [
      'lib/runtime/std',
      ...of('runtime', 'std trace'),
      ...api,
      ...of('kubernetes', 'health scheduler'),
      'lib/store/storage',
      'lib/faults',
      ...of('observability/history', 'why cluster story'),
      'lib/tools/dashboard/actions'
    ],
    types: ['lib/runtime/actor']
  },
  // This folder runs in browsers, which have promises and clocks but no Node APIs.
  'lib/tools/dashboard/web': {
    imports: [
      ...of('runtime', 'std trace'),
      'lib/faults',
      'lib/tools/chaos/probe',
      'lib/tools/sim-command/workloads',
      'lib/tools/chaos/experiment',
      'lib/tools/user-actors',
      ...of('observability/history', 'why cluster story compare'),
      ...of('tools/dashboard', 'actions manifests stream playground experiment-file views')
    ],
    types: ['lib/runtime/actor', 'lib/kubernetes/object'],
    packages: ['preact', '@preact/signals', '@xterm/xterm', '@xterm/addon-fit', 'msgpackr', 'yaml'],
    node: true
  },

  actors: {
    imports: [
      ...component,
      ...of('runtime', 'supervisor protobuf'),
      ...of('store', 'storage raft member etcd etcd-storage'),
      ...of('kubernetes', 'costs apiserver controllers scheduler kubelet proxy fabric flood'),
      ...of('containers', 'cpu runtime pod-network runc shell host-program js-module images'),
      ...of('containers', 'stand-in simulated node-runtimes'),
      ...of('tools/chaos', 'probe service-flood clients'),
      'lib/tools/user-actors/controller',
      'lib/tools/dashboard/live',
      'lib/kubernetes/topology',
      'lib/observability/monitoring'
    ],
    types: ['lib/tools/user-actors', 'lib/runtime/trace']
  },
  'lib/hosts/simulator/experiment': {
    imports: [
      'lib/tools/exports',
      ...of('store', 'operations member'),
      'lib/kubernetes/container-environment',
      ...of('kubernetes', 'names network'),
      ...of('containers', 'cpu runtime simulated'),
      ...base,
      ...of('kubernetes', 'feature-gates health client kubelet object'),
      'lib/faults',
      'lib/faults/sim',
      'lib/tools/chaos/probe',
      'lib/tools/chaos/experiment',
      'lib/tools/dashboard/playground',
      ...of('observability/history', 'why cluster'),
      'lib/kubernetes/topology'
    ],
    types: [
      'actors',
      'lib/tools/dashboard/actions',
      'lib/runtime/sim',
      'lib/io/sockets',
      'lib/store/storage',
      'lib/runtime/trace',
      'lib/kubernetes/kinds'
    ]
  },
  'lib/hosts/simulator/node': {
    imports: [
      'lib/tools/chaos/runner',
      'lib/tools/chaos/scenarios',
      'lib/tools/study',
      ...of('runtime', 'actor threads'),
      ...of('kubernetes', 'feature-gates health client controllers'),
      'lib/io/resources/node',
      'lib/faults/sim',
      'lib/tools/chaos/probe',
      'lib/tools/sim-command/workloads',
      'lib/tools/chaos/experiment',
      'lib/tools/user-actors',
      ...of('tools/user-actors', 'node fault-steps search'),
      'lib/observability/history/cluster',
      'lib/kubernetes/topology',
      'lib/hosts/simulator/experiment',
      'actors'
    ],
    types: [...of('runtime', 'trace sim'), 'lib/kubernetes/object', 'lib/faults'],
    node: true
  },
  // This folder runs in web workers.
  'lib/hosts/simulator/web': {
    imports: [
      'lib/runtime/trace',
      'lib/kubernetes/controllers',
      'lib/tools/sim-command/workloads',
      'lib/tools/chaos/experiment',
      'lib/tools/user-actors',
      'lib/observability/history/cluster',
      'lib/tools/dashboard/playground',
      'lib/tools/study',
      'lib/kubernetes/feature-gates',
      'lib/kubernetes/topology',
      'lib/hosts/simulator/experiment',
      'actors'
    ],
    packages: ['msgpackr'],
    node: true
  },
  'lib/hosts/threads/namespaces': {
    imports: [
      'lib/runtime/threads',
      ...of('io', 'network namespace/node'),
      ...of('containers', 'directories runc/cgroups')
    ],
    types: ['lib/io/sockets'],
    node: true
  },
  'lib/hosts/threads': {
    imports: [
      ...of('tools', 'exports exports/node'),
      'lib/hosts/threads/namespaces',
      ...realPorts,
      'lib/runtime/protobuf',
      ...of('store', 'wal member operations etcd-storage'),
      ...of('kubernetes', 'feature-gates names object aspects health network network/ingress-router/node proxy'),
      'lib/kubernetes/volumes',
      ...of('containers', 'directories images faulty-volume faulty-volume/node'),
      ...of(
        'containers',
        'registry host-program pod-network/node runtime/node runc/node shell/node host-program/node js-module/node'
      ),
      'lib/faults',
      'lib/faults/threads',
      ...of('observability/history', 'why cluster'),
      ...of('tools/chaos', 'probe clients experiment runner'),
      'lib/kubernetes/topology',
      'lib/observability/monitoring'
    ],
    types: [
      'lib/runtime/trace',
      'lib/store/storage',
      'lib/observability/history/story',
      ...of('kubernetes', 'kinds client apiserver kubelet'),
      'actors'
    ],
    parts:
      'format-shell-command bundle-urls socket-lock loopback-ranges free-port saved-nodes data-dir added-controllers saved-host-program-images read-cluster-metadata reserve-directory-addresses-and-ports pki cluster-options members start root-api-client kept-volumes faults backup control kabuki-api-objects'.split(
        ' '
      ),
    partsShareTypes: true, // The handlers of the control socket import the types that they need from any part.
    packages: ['nanoid'],
    node: true
  },
  'lib/testing': {
    imports: [
      ...base,
      'lib/runtime/threads',
      ...of('io', 'api-transport/node control/node crypto/node/x509 dns dns/node network process/node namespace/node'),
      ...of('kubernetes', 'container-environment exec feature-gates object yaml'),
      'lib/faults',
      'lib/tools/checkers',
      'lib/kubernetes/topology',
      'lib/hosts/threads',
      'lib/tools/manifests',
      'lib/tools/manifests/node'
    ],
    types: [...of('kubernetes', 'apiserver kinds'), 'lib/tools/study/report'],
    packages: ['shlex', 'tar-stream'],
    node: true
  },
  'lib/testing/explore/analysis': {
    imports: ['lib/runtime/std', 'lib/runtime/trace', 'lib/kubernetes/object', 'lib/tools/findings'],
    types: of('kubernetes', 'apiserver kinds')
  },
  'lib/testing/explore/runner': {
    imports: [
      'lib/runtime/pool',
      'lib/runtime/std',
      'lib/runtime/threads',
      'lib/io/control/node',
      ...of('kubernetes', 'object yaml'),
      'lib/tools/checkers',
      'lib/hosts/threads',
      'lib/testing',
      'lib/testing/explore/analysis',
      'lib/tools/manifests',
      'lib/tools/manifests/node',
      'lib/tools/findings/node'
    ],
    types: ['lib/kubernetes/apiserver'],
    node: true
  },
  // The package's public entry point.
  lib: {
    imports: [
      'lib/runtime/threads',
      'lib/io/control/node',
      'lib/faults/threads',
      'lib/hosts/threads',
      'lib/testing',
      'lib/testing/explore/runner'
    ],
    types: ['lib/kubernetes/scheduler', 'lib/faults', 'lib/tools/study/report'],
    node: true
  },
  bin: {
    imports: [
      ...of('tools', 'exports exports/node'),
      'lib/store/operations',
      'lib/tools/manifests',
      ...component,
      ...of('runtime', 'threads sim trace'),
      'lib/io/control/node',
      ...of('kubernetes', 'health yaml apiserver scheduler'),
      'lib/io/namespace/node',
      ...of('containers', 'images registry image-store image-store/node'),
      'lib/faults',
      'lib/observability/history/why',
      'lib/tools/chaos/probe',
      'lib/tools/checkers',
      'lib/tools/sim-command/workloads',
      ...of('tools/chaos', 'experiment scenarios'),
      ...of('tools', 'study study/node'),
      'lib/testing/explore/analysis',
      'lib/tools/sim-command/search',
      'lib/tools/chaos/runner',
      'lib/tools/user-actors',
      ...of('tools/user-actors', 'node threads fault-steps search'),
      ...of('observability/history', 'cluster otlp story'),
      ...of('tools/dashboard', 'access stream playground'),
      'lib/kubernetes/topology',
      'lib/hosts/simulator/node',
      'lib/hosts/threads/namespaces',
      'lib/hosts/threads',
      'lib/testing',
      'lib/testing/explore/runner',
      'lib/tools/manifests/node',
      'lib/tools/findings',
      'lib/tools/findings/node'
    ],
    types: ['lib/kubernetes/proxy', 'lib/tools/study/report'],
    packages: ['commander', 'csv-parse', 'text-table'],
    node: true
  },
  build: {
    imports: [
      'lib/containers/shell/node',
      'lib/io/resources/node',
      ...of('runtime', 'asn1 protobuf threads'),
      ...api,
      ...of('kubernetes', 'openapi controllers'),
      'lib/faults',
      'lib/tools/user-actors/entry-point',
      ...of('tools/dashboard', 'playground views'),
      'lib/kubernetes/topology',
      'actors',
      'lib/hosts/threads',
      'lib/testing'
    ],
    packages: ['esbuild', '@grpc/proto-loader', 'yaml'],
    node: true
  },
  // Each example is self-contained, as a user would write it.
  examples: { imports: [], packages: ['kabuki', '@kubernetes/client-node'], node: true },
  bench: { imports: ['*'], packages: ['*'], node: true },
  test: { imports: ['*'], packages: ['*'], node: true }
}

/**
 * The files that other folders may import, for folders that have no `index.ts` or have further entry points. Tests may
 * import any file.
 */
export const otherEntryPoints: Readonly<
  Record<string, { readonly files: readonly string[]; readonly reason: string }>
> = {
  actors: {
    files: ['catalog', 'monitored-catalog', 'supervisor', 'reconciler'],
    reason: 'actors are loaded by name through an actor catalog, except those that run a user’s code in the simulator'
  },
  'lib/runtime/threads': {
    files: ['index', 'seed-pool', 'links/codec'],
    reason: 'only the seed pool may load piscina, and seed runners need nothing else but the codec'
  },
  'lib/kubernetes/controllers': {
    files: ['index', 'metadata'],
    reason: 'the build replaces the metadata with its value, so its readers load no controller'
  },
  'lib/runtime/protobuf': {
    files: ['index', 'wire'],
    reason: 'the published types reach the index, and users do not have the types of protobufjs'
  },
  ...Object.fromEntries(
    Object.keys(layout)
      .filter(folder => folder.endsWith('/node'))
      .map(folder => [
        folder,
        {
          files: ['index', 'port'],
          reason: 'the real implementation of a port is loaded on its own, when an actor needs it'
        }
      ])
  ),
  'lib/containers/shell/node': {
    files: ['index', 'port', 'programs/just-bash-programs'],
    reason: 'the build bundles only the commands of just-bash that the shell uses'
  },
  bin: { files: [], reason: 'commands are never imported' },
  'lib/tools/dashboard/web': { files: [], reason: 'the dashboard is bundled for browsers and never imported' },
  'lib/hosts/simulator/web': { files: [], reason: 'workers are bundled for browsers and never imported' },
  build: {
    files: ['images/local-test-registry', 'kubectl-helm-binaries', 'emulated-machines/index'],
    reason: 'benchmarks use the same programs, images and machines as tests'
  },
  examples: { files: [], reason: 'examples are never imported' },
  bench: { files: [], reason: 'benchmarks are never imported' },
  test: { files: [], reason: 'tests are never imported' }
}

export interface BannedWord {
  readonly word: string
  readonly instead: string
}

/**
 * The identifiers that pure code must not use. An entry can be a member access, such as `Math.random`. The compiler
 * already rejects globals outside ES2026, such as `process`, `fetch` and `require`, because pure folders are compiled
 * with `types: []`.
 */
export const banned: readonly BannedWord[] = [
  ...['async', 'await', 'Promise'].map(word => ({ word, instead: 'a flow: `yield* ask(...)`, `yield* sleep(...)`' })),
  ...['Date', 'performance'].map(word => ({
    word,
    instead: '`ctx.nowMs` or `ctx.clusterMs`, or a time as an argument'
  })),
  ...['setTimeout', 'setInterval', 'setImmediate', 'queueMicrotask'].map(word => ({
    word,
    instead: '`ctx.timer` or `yield* sleep(...)`'
  })),
  { word: 'Math.random', instead: '`ctx.random()`, or a `Random` as an argument' },
  { word: 'console', instead: '`ctx.log`' },
  ...['WeakRef', 'FinalizationRegistry', 'Atomics', 'SharedArrayBuffer', 'globalThis', 'eval', 'Buffer'].map(word => ({
    word,
    instead: 'a deterministic alternative, because its behaviour depends on the host'
  })),
  ...['localeCompare', 'toLocaleString', 'Intl'].map(word => ({
    word,
    instead: '`<` on strings, because the locale depends on the host'
  }))
]

export interface Exception {
  readonly file: string
  readonly words: readonly string[]
  readonly reason: string
}

export const bannedExceptions: readonly Exception[] = [
  {
    file: 'lib/tools/user-actors/forbidden-globals.ts',
    words: ['Date', 'globalThis'],
    reason: 'it creates the replacements for these globals in a user’s code'
  },
  ...['actors/catalog.ts', 'actors/monitored-catalog.ts'].map(file => ({
    file,
    words: ['async', 'await', 'Promise'],
    reason: 'it loads modules with import(), before any actor runs'
  })),
  {
    file: 'lib/kubernetes/object/time-zone.ts',
    words: ['Intl'],
    reason: 'it needs the time zone rules, which are the same everywhere, and it specifies the locale'
  }
]

/**
 * Actors may import only types from each other. The exceptions are the children that an actor starts, because
 * `ctx.spawn` takes their definition.
 */
export const spawned: Readonly<Record<string, readonly string[]>> = {
  'actors/controller-manager.ts': ['controller'],
  'actors/shim.ts': ['container'],
  'actors/runc.ts': ['runc-container']
}

/** This file declares the host globals that pure code may use. No other pure file may contain ambient declarations. */
export const globalsFile = 'lib/runtime/std/globals.d.ts'

/** File names must not end in one of these vague words, unless the name comes from upstream. */
export const bannedNouns: readonly string[] = [
  'util',
  'utils',
  'helper',
  'helpers',
  'common',
  'misc',
  'types',
  'type',
  'manager',
  'managers'
]
export const bannedNounExceptions: readonly { readonly name: string; readonly reason: string }[] = [
  { name: 'controller-manager', reason: 'kube-controller-manager' },
  { name: 'cert-manager', reason: 'the project of that name' }
]
