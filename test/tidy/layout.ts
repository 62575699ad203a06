// Layout: which folder may import which, which npm package may be imported where, and the exceptions to every rule.
//
// This is data. A new folder is one line of `layout`; a new package is one word in a line of it; an exception needs a
// reason. Ratchets (`longFiles`, `longFunctions`) may only shrink: a number goes down when the code does, and a line
// is removed when it is no longer needed. Do not add to them: split the file or the function.

export interface Folder {
  /** Folders whose door it may import, all of them below it. */
  readonly imports: readonly string[]
  /** Folders of which it may import types only: the protocol of somebody it talks to. */
  readonly types?: readonly string[]
  readonly packages?: readonly string[]
  /** Compiled for Node: may import `node:*`, wait for promises, and read the clock. All other folders are pure. */
  readonly node?: true
}

const base = ['lib/runtime/std', 'lib/runtime/actor']
const ports = [...base, 'lib/runtime/ports']
const api = ['lib/kubernetes/gates', 'lib/kubernetes/names', 'lib/kubernetes/object', 'lib/kubernetes/usage', 'lib/kubernetes/kinds']
const component = [...ports, ...api, 'lib/kubernetes/volumes', 'lib/kubernetes/devices', 'lib/kubernetes/client']
const state = ['lib/store/storage', 'lib/store/mvcc', 'lib/store/member']

/** From the bottom up: a folder imports only folders that stand above it in this table. `lib` has four districts. */
export const layout: Readonly<Record<string, Folder>> = {
  'lib/runtime/std': { imports: [] },
  'lib/runtime/actor': { imports: ['lib/runtime/std'] },
  'lib/runtime/trace': { imports: [] },
  'lib/runtime/ports': { imports: [...base, 'lib/runtime/trace'] },
  'lib/runtime/protobuf': { imports: ['lib/runtime/std'] },
  'lib/runtime/cli': { imports: ['lib/runtime/std'] },
  'lib/runtime/sim': { imports: [...ports, 'lib/runtime/trace'] },
  'lib/runtime/host': {
    imports: [...ports, 'lib/runtime/trace', 'lib/runtime/cli'],
    packages: ['comlink', 'msgpackr', 'nanoid', 'just-bash', 're2js', '@noble/ciphers', '@grpc/grpc-js', 'piscina', 'ws'],
    node: true
  },

  'lib/store/storage': { imports: base },
  'lib/store/raft': { imports: ['lib/runtime/std'] },
  'lib/store/wal': { imports: ['lib/runtime/std'] },
  'lib/store/auth': { imports: ['lib/runtime/std'] },
  'lib/store/mvcc': { imports: ['lib/runtime/std', 'lib/store/auth'], packages: ['sorted-btree'] },
  'lib/store/member': { imports: [...ports, 'lib/store/storage', 'lib/store/raft', 'lib/store/wal', 'lib/store/auth', 'lib/store/mvcc'] },
  'lib/store/etcd': { imports: [...ports, 'lib/runtime/protobuf', ...state] },
  'lib/store/etcd-storage': { imports: [...ports, 'lib/runtime/protobuf', 'lib/store/storage'] },

  'lib/kubernetes/gates': { imports: [] },
  'lib/kubernetes/names': { imports: [] },
  'lib/kubernetes/object': { imports: ['lib/runtime/std'] },
  'lib/kubernetes/yaml': { imports: ['lib/runtime/std', 'lib/kubernetes/object'], packages: ['yaml'] },
  'lib/kubernetes/cel': { imports: ['lib/kubernetes/object'], packages: ['ipaddr.js', 're2js'] },
  'lib/kubernetes/openapi': { imports: ['lib/runtime/protobuf', 'lib/kubernetes/names', 'lib/kubernetes/object'] },
  'lib/kubernetes/usage': { imports: ['lib/kubernetes/object'] },
  'lib/kubernetes/kinds': {
    imports: [
      'lib/runtime/std',
      'lib/kubernetes/gates',
      'lib/kubernetes/names',
      'lib/kubernetes/object',
      'lib/kubernetes/usage',
      'lib/kubernetes/cel'
    ],
    packages: ['ipaddr.js', 're2js']
  },
  'lib/kubernetes/health': { imports: [...base, 'lib/runtime/cli', 'lib/kubernetes/object'], types: ['lib/runtime/trace'] },
  'lib/kubernetes/volumes': { imports: ['lib/runtime/std', 'lib/kubernetes/object'], types: ['lib/kubernetes/kinds'] },
  'lib/kubernetes/devices': { imports: ['lib/kubernetes/object', 'lib/kubernetes/cel'], types: ['lib/kubernetes/kinds'] },
  'lib/kubernetes/client': { imports: [...base, ...api], types: ['lib/runtime/ports'] },
  'lib/kubernetes/server': {
    imports: [
      ...ports,
      'lib/runtime/protobuf',
      'lib/store/storage',
      'lib/kubernetes/openapi',
      'lib/kubernetes/cel',
      'lib/kubernetes/yaml',
      ...api
    ],
    types: ['lib/kubernetes/client'], // The protocol of the API by message.
    packages: ['sorted-btree']
  },
  'lib/kubernetes/scheduler': { imports: component },
  'lib/kubernetes/controllers': { imports: [...component, 'lib/kubernetes/scheduler'], packages: ['ipaddr.js'] }, // Which nodes a pod fits.
  'lib/kubernetes/images': { imports: component },
  'lib/kubernetes/kubelet': {
    imports: [...component, 'lib/runtime/protobuf', 'lib/kubernetes/yaml', 'lib/kubernetes/scheduler', 'lib/kubernetes/images']
  }, // It admits pods by the same measures.
  'lib/kubernetes/proxy': { imports: component, packages: ['ipaddr.js'] },

  'lib/proof/check': { imports: [...base, 'lib/runtime/trace', 'lib/store/storage', 'lib/store/mvcc', ...api] },
  'lib/proof/chaos': { imports: [...base, 'lib/runtime/sim', ...state, ...api, 'lib/kubernetes/client', 'lib/proof/check'] },

  'lib/page/chronicle': { imports: ['lib/runtime/std', 'lib/runtime/trace', 'lib/store/storage'] },
  'lib/page/deeds': { imports: [] },
  'lib/page/manifests': { imports: ['lib/runtime/actor', 'lib/kubernetes/client', 'lib/kubernetes/yaml'] },
  'lib/page/stream': { imports: ['lib/runtime/trace'] },
  'lib/page/live': {
    imports: [
      ...ports,
      'lib/runtime/trace',
      'lib/store/storage',
      'lib/kubernetes/object',
      'lib/kubernetes/client',
      'lib/kubernetes/server',
      'lib/page/chronicle',
      'lib/page/deeds',
      'lib/page/manifests',
      'lib/page/stream'
    ]
  },
  'lib/page/playground': {
    imports: [
      ...base,
      'lib/runtime/trace',
      'lib/runtime/sim',
      'lib/kubernetes/client',
      'lib/page/chronicle',
      'lib/page/deeds',
      'lib/page/manifests'
    ]
  },
  'lib/page/views': {
    imports: ['lib/runtime/std', 'lib/runtime/trace', ...api, 'lib/kubernetes/health', 'lib/kubernetes/scheduler', 'lib/page/chronicle'],
    types: ['lib/runtime/cli']
  },
  actors: {
    imports: [
      ...component,
      'lib/runtime/protobuf',
      ...state,
      'lib/store/raft',
      'lib/store/wal',
      'lib/store/etcd',
      'lib/store/etcd-storage',
      'lib/kubernetes/server',
      'lib/kubernetes/controllers',
      'lib/kubernetes/scheduler',
      'lib/kubernetes/images',
      'lib/kubernetes/kubelet',
      'lib/kubernetes/proxy',
      'lib/proof/check',
      'lib/proof/chaos',
      'lib/page/live'
    ]
  },
  // Runs in browsers, which have promises and clocks, and nothing of Node.
  'lib/page/web': {
    imports: [
      'lib/runtime/std',
      'lib/runtime/trace',
      'lib/proof/chaos',
      'lib/page/chronicle',
      'lib/page/deeds',
      'lib/page/stream',
      'lib/page/playground',
      'lib/page/views',
      'actors'
    ],
    packages: ['preact', '@preact/signals', 'msgpackr', 'yaml'],
    node: true
  },
  'lib/kubernetes/cluster': {
    imports: [
      ...base,
      'lib/runtime/cli',
      'lib/runtime/host',
      'lib/store/member',
      'lib/store/wal',
      'lib/proof/check',
      'lib/page/deeds',
      'lib/kubernetes/gates',
      'lib/kubernetes/yaml',
      'actors'
    ],
    packages: ['nanoid'],
    node: true,
    types: ['lib/store/storage']
  },
  lib: { imports: ['lib/runtime/host', 'lib/kubernetes/cluster'], node: true }, // What programs import.
  bin: {
    imports: [
      ...component,
      'lib/kubernetes/cluster',
      'lib/kubernetes/health',
      'lib/runtime/host',
      'lib/runtime/sim',
      'lib/runtime/trace',
      'lib/runtime/cli',
      'lib/page/chronicle',
      'lib/page/playground',
      'lib/store/member',
      'lib/kubernetes/yaml',
      'lib/kubernetes/scheduler',
      'lib/kubernetes/images',
      'lib/kubernetes/server',
      'lib/proof/check',
      'lib/proof/chaos',
      'actors'
    ],
    packages: ['commander', 'nanoid', 'piscina'],
    node: true
  },
  build: {
    imports: [
      'lib/runtime/protobuf',
      'lib/runtime/host',
      'lib/kubernetes/openapi',
      ...api,
      'lib/kubernetes/cluster',
      'lib/page/playground',
      'actors'
    ],
    packages: ['esbuild', '@grpc/proto-loader', 'yaml'],
    node: true
  },
  examples: { imports: [], packages: ['kabuki', '@kubernetes/client-node'], node: true }, // Each stands alone, as its reader would write it.
  bench: { imports: ['*'], packages: ['*'], node: true },
  test: { imports: ['*'], packages: ['*'], node: true }
}

/** Folders that have no `index.ts`, or a second door beside it: what others may import of them. Tests may open any door. */
export const otherDoors: Readonly<Record<string, { readonly files: readonly string[]; readonly reason: string }>> = {
  actors: { files: ['roster', 'plan'], reason: 'actors are loaded by name through the roster; a plan names them' },
  'lib/runtime/host': {
    files: ['index', 'seed-pool', 'codec'],
    reason: 'what runs seeds loads piscina, which nobody else is to load, and of the rest only the codec'
  },
  bin: { files: [], reason: 'nobody imports a command' },
  'lib/page/web': { files: [], reason: 'nobody imports the page: it is bundled for browsers' },
  build: { files: [], reason: 'nobody imports the build' },
  examples: { files: [], reason: 'nobody imports an example' },
  bench: { files: [], reason: 'nobody imports a benchmark' },
  test: { files: [], reason: 'nobody imports a test' }
}

export interface BannedWord {
  readonly word: string
  readonly instead: string
}

/**
 * What pure code may not name. `Math.random` is a member: its object and the dot belong to the word. What is neither here
 * nor in ES2023 (`process`, `fetch`, `require`) the compiler refuses: pure folders are compiled with `types: []`.
 */
export const banned: readonly BannedWord[] = [
  ...['async', 'await', 'Promise'].map(word => ({ word, instead: 'a flow: `yield* ask(...)`, `yield* sleep(...)`' })),
  ...['Date', 'performance'].map(word => ({ word, instead: '`ctx.nowMs` or `ctx.clusterMs`, or a time as an argument' })),
  ...['setTimeout', 'setInterval', 'setImmediate', 'queueMicrotask'].map(word => ({ word, instead: '`ctx.timer` or `yield* sleep(...)`' })),
  { word: 'Math.random', instead: '`ctx.random()`, or a `Random` as an argument' },
  { word: 'console', instead: '`ctx.log`' },
  ...['WeakRef', 'FinalizationRegistry', 'Atomics', 'SharedArrayBuffer', 'globalThis', 'eval', 'Buffer'].map(word => ({
    word,
    instead: 'nothing: what it does depends on the host'
  })),
  ...['localeCompare', 'toLocaleString', 'Intl'].map(word => ({ word, instead: '`<` on strings: the locale is the host’s' }))
]

export interface Exception {
  readonly file: string
  readonly words: readonly string[]
  readonly reason: string
}

export const bannedExceptions: readonly Exception[] = [
  { file: 'actors/roster.ts', words: ['async', 'await', 'Promise'], reason: 'it loads modules with import(), before any actor runs' },
  {
    file: 'lib/kubernetes/object/time-zone.ts',
    words: ['Intl'],
    reason: 'the rules of time zones, which are the same everywhere; the locale is said'
  }
]

/** Files whose one export says what the noun is, right below the imports. A new file begins with its header. */
export const headerless: readonly string[] = ['module', 'pause', 'simulated'].map(name => `lib/kubernetes/images/${name}.ts`)

/** Actors import of each other only types, but for the child that an actor starts: `ctx.spawn` takes its definition. */
export const spawned: Readonly<Record<string, readonly string[]>> = {
  'actors/controller-manager.ts': ['controller'],
  'actors/containers.ts': ['container']
}

/** Declares what pure code may name of the host. Nowhere else may a file tell the compiler that something exists. */
export const globalsFile = 'lib/runtime/std/globals.d.ts'

/** A file name has not found its noun yet if it is one of these, unless upstream uses it. */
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
  { name: 'cert-manager', reason: 'the project of that name' },
  { name: 'go-types', reason: 'the types of Go, which it reads' },
  { name: 'list-types', reason: 'upstream’s x-kubernetes-list-type' }
]

export const fileLinesMax = 400
export const functionLinesMax = 60

export interface Ratchet {
  readonly name: string // `file`, or `file: function`.
  readonly lines: number // No more than this, ever.
  readonly reason: string
}

export const longFiles: readonly Ratchet[] = []

export const longFunctions: readonly Ratchet[] = [
  { name: 'actors/supervisor.ts: supervisorOf', lines: 69, reason: 'an actor that closes over how its children are found' },
  { name: 'lib/runtime/host/ports/module.ts: module', lines: 77, reason: 'an actor that closes over what it loaded' },
  { name: 'lib/runtime/host/ports/http.ts: http', lines: 74, reason: 'an actor that closes over its listeners' }
]
