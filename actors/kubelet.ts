// kubelet: one worker machine's agent: registers the node, keeps its Lease, runs the pods bound to it.
//
// Containers outlive it. A kubelet that starts takes over what it finds; pods whose objects are gone are cleaned up.

import { findModule, imageResolver, type ModuleImage, saysMissing } from '../lib/containers/images/index.js'
import { type ActorRuntimeOptions, type ContainerEvents, podDiskPort, RuncRuntime, runcAddress } from '../lib/containers/runtime/index.js'
import { SimulatedRuntime } from '../lib/containers/simulated/index.js'
import { containersThread, StandInRuntime } from '../lib/containers/stand-in/index.js'
import { cryptoPort } from '../lib/io/crypto/index.js'
import { foldersPort } from '../lib/io/folders/index.js'
import { type GrpcOwner, grpcPort } from '../lib/io/grpc/index.js'
import { grpcHealthPort } from '../lib/io/grpc-health/index.js'
import { type HttpListenOptions, type HttpOwner, httpPort } from '../lib/io/http/index.js'
import { localGrpcPort } from '../lib/io/local-grpc/index.js'
import { socketsPort } from '../lib/io/sockets/index.js'
import { textFilesPort } from '../lib/io/text-files/index.js'
import {
  ApiClient,
  type ApiRef,
  type ClientContext,
  Informer,
  type NodeUsage,
  Recorder,
  resources
} from '../lib/kubernetes/client/index.js'
import { type GateChoice, gatesOf, versionOf } from '../lib/kubernetes/gates/index.js'
import type { Pod } from '../lib/kubernetes/kinds/index.js'
import {
  Access,
  type ContainerReport,
  type ContainerRuntime,
  containersOf,
  Evictor,
  type ExecQuery,
  type ExecResult,
  isMirror,
  KubeletPlugins,
  type KubeletPluginsOptions,
  KubeletServer,
  kubeletPort,
  type LogOptions,
  type LogQuery,
  listenAsKubelet,
  logRun,
  NodeAgent,
  type NodeArgs,
  type NodePace,
  NodePressure,
  NodeShutdown,
  nodeFacts,
  nodePace,
  ObjectWatches,
  PodAddresses,
  type PodFault,
  PodFaults,
  type PodQuery,
  type PodWorker,
  PodWorkers,
  quickPace,
  Runtimes,
  Services,
  type ShutdownGrace,
  type StarvedResource,
  StaticPods,
  type StaticPodsOptions,
  UsageMeter,
  usualPace
} from '../lib/kubernetes/kubelet/index.js'
import {
  type Actor,
  type Context,
  type Flow,
  machineOf,
  type Ref,
  type Refusal,
  refuse,
  type Stream,
  sleep
} from '../lib/runtime/actor/index.js'
import type { Boot, Breakable, Revisable, SupervisorProtocol } from './supervisor.js'

export interface KubeletArgs extends NodeArgs, StaticPodsOptions, Partial<NodePace> {
  readonly apiservers: readonly ApiRef[]
  readonly startDelayMs?: number // Start delay of simulated containers, on the cluster's clock. Default: 0.
  /** How long a pod takes to start, and a container to stop, under either runtime; on the cluster's clock. Default 0. */
  readonly podDelayMs?: number
  readonly images?: readonly ModuleImage[]
  readonly unknownImages?: 'refuse' | 'simulate' // Default: refuse.
  /** The features of Kubernetes that are on. Default: those that upstream has on. */
  readonly gates?: GateChoice
  /** Where drivers of devices find it, by a socket in its `plugins_registry`. Default: they do not. */
  readonly root?: string
  /** Its own HTTPS server; absent: it has none. */
  readonly tls?: NonNullable<HttpListenOptions['tls']>
  /** Starts the containers actor when it is first needed. Default: `root/<machine>`. */
  readonly supervisor?: string
  /** Those in force when it starts; its supervisor adds them. */
  readonly faults?: readonly PodFault[]
  /** Its supervisor adds this at the first start after the whole machine was down. */
  readonly boot?: Boot
}

export interface KubeletProtocol extends ContainerEvents, HttpOwner, GrpcOwner, Breakable<readonly PodFault[]>, Revisable<KubeletArgs> {
  /** A container's log as pods/log sends it. Refused `not found` (no such pod here), `bad request` (no such run, or it has not begun). */
  logs(query: LogQuery): Stream<Uint8Array>
  /** What the node and its pods use now. */
  usage(): NodeUsage
  /** Something else on the machine takes what is left of these; of what is not named it takes nothing. */
  exhaust(what: { readonly resources: readonly StarvedResource[] }): Record<string, never>
  /** The machine is about to be turned off: pods end, in that order. True: they have. Asked again until then; without `graces` it stays on after all. */
  shutDown(how: { readonly graces: readonly ShutdownGrace[] | undefined }): boolean
  /** Kills the pod's containers that run, or one of them, and answers their names. Refused `not found` (no such pod here). */
  killPod(pod: PodQuery): readonly string[]
  /** Whether the runtime has paused those containers, or none of them is running. */
  isPodPaused(pod: PodQuery): boolean
  /** One command, without a terminal, to its end. */
  exec(command: ExecQuery): ExecResult
}

interface KubeletState {
  args: KubeletArgs // Its images change while it runs.
  readonly runtimes: Runtimes
  readonly workers: PodWorkers
  readonly server: KubeletServer
  readonly usage: () => Flow<NodeUsage>
  readonly evictor: Evictor
  readonly shutdown: NodeShutdown
  readonly plugins: KubeletPlugins | undefined
  readonly watched: Map<string, ContainerRuntime> // Those whose actor runs and is monitored, by its address.
  registered: boolean // The Node says Ready.
  synced: boolean // It knows its pods.
  shown: number // How many of them it showed.
}

type KubeletContext = Context<KubeletProtocol, 'pods'>

const reconcileMs = 30_000 // Real. Exits are told; this is for those that got lost.
const recoverRetryMs = 100

export const kubelet: Actor<KubeletProtocol, KubeletArgs, KubeletState, 'pods'> = {
  name: 'kubelet',
  mailboxMax: 16_384,
  ports: [socketsPort, grpcHealthPort, httpPort, textFilesPort, localGrpcPort, foldersPort, grpcPort, cryptoPort, podDiskPort],
  init(ctx, args) {
    const facts = nodeFacts(args, { version: versionOf(gatesOf(args.gates)), ...(args.tls !== undefined && { port: kubeletPort }) })
    const client = new ApiClient(ctx as ClientContext, { apiservers: args.apiservers, fieldManager: 'kubelet' })
    const runtimes = runtimesOf(ctx, args, { state: () => state, changed: () => agent.changed() })
    const runtime = runtimes.usual
    const changes = { changed: (): void => agent.changed(), healthChanged: (): void => workers.deviceHealthChanged() }
    const plugins = pluginsOf(ctx, client, args, { ...changes, pods: () => [...workers.values()].map(one => one.pod) })
    const host = { ...surroundingsOf(ctx, client, args), ...plugins, runtimes, facts }
    const { recorder } = host
    const pressure = new NodePressure()
    const workers = new PodWorkers(ctx as ClientContext, host, pressure, delayMs => ctx.timer('pods', 'cluster', delayMs))
    const meter = new UsageMeter()
    const usage = function* (): Flow<NodeUsage> {
      const running = [...workers.values()]
      const works = yield* runtimes.gather(running, runIds, (one, ids) => one.works(ids))
      const used = meter.look(running, works, ctx.clusterMs)
      const { memory, disk } = evictor.taken
      return { ...used, memoryBytes: used.memoryBytes + memory, otherDiskBytes: disk }
    }
    const care = { ...host, pressure, usage, node: args.node, workers: () => [...workers.values()], changed: () => agent.changed() }
    const evictor = new Evictor(care)
    const surroundings = { ctx, http: ctx.port(httpPort), workers, runtimes, facts, usage, csiDrivers: plugins?.csiDrivers }
    const state: KubeletState = {
      args,
      usage,
      evictor,
      shutdown: new NodeShutdown(care),
      runtimes,
      workers,
      server: new KubeletServer(surroundings, new Access(ctx as ClientContext, client, args.node)),
      plugins,
      watched: new Map(),
      registered: false,
      synced: false,
      shown: 0
    }
    const pace = nodePace(args, !runtime.capabilities.programs)
    const mirrors = (): readonly Pod[] => [...workers.values()].map(({ pod }) => pod).filter(isMirror)
    const registered = (): void => {
      state.registered = true
      // Not earlier: a manifest's fault is an event, which is told once and lost if the API does not take it yet.
      new StaticPods({ ctx, client, recorder, mirrors }, args).start()
      show(ctx, state)
    }
    const ofPlugins = plugins && { plugins: () => plugins.status }
    const agent = new NodeAgent(ctx as ClientContext, client, recorder, { facts, pressure, runtime, ...pace, registered, ...ofPlugins })
    agent.start()
    if (args.tls !== undefined) ctx.run(listenAsKubelet(ctx, facts.hostIp, args.tls))
    ctx.run(begin(ctx, state, client))
    return state
  },
  on: {
    usage: (_ctx, state) => state.usage(),
    *exhaust(_ctx, { evictor }, { resources: names }) {
      yield* evictor.exhaust(names)
      return {}
    },
    shutDown(_ctx, { shutdown }, { graces }) {
      if (graces !== undefined) return shutdown.prepare(graces)
      shutdown.cancel()
      return false
    },
    setFaults(_ctx, { workers }, { faults }) {
      workers.setFaults(faults)
      return {}
    },
    revise(_ctx, state, args) {
      state.args = args
      for (const worker of [...state.workers.values()]) worker.containers.imagesChanged()
      return {}
    },
    killPod: (_ctx, { workers }, { namespace, name, container }) =>
      workers.find(namespace, name)?.containers.kill(container) ?? notHere(name),
    isPodPaused: (_ctx, { workers, synced }, pod) => workers.find(pod.namespace, pod.name)?.containers.arePaused(pod.container) ?? synced,
    grpcCall: (_ctx, { plugins }, call) => plugins?.called(call),
    grpcMessage: () => undefined, // All calls have one message.
    grpcHalfClosed: () => undefined,
    grpcClosed: () => undefined,
    grpcStalled: () => undefined,
    grpcDrained: () => undefined,
    httpRequest: (_ctx, { server }, request) => server.request(request),
    httpClosed: (_ctx, { server }, { id }) => server.gone(id),
    httpStalled: (ctx, _state, { id }) => ctx.tell(ctx.port(httpPort), 'abort', { ids: [id] }),
    containerExited: (_ctx, { workers }, report) => workers.exited(report),
    *logs(ctx, state, query) {
      const run = runOf(state, query, query.previous === true)
      if (!('id' in run)) return run
      const opened = run.runtime.openLog && (yield* run.runtime.openLog(run.id, logOptions(query)))
      if (!opened?.ok) return refuse('bad request', `unable to retrieve container logs for ${run.id}: ${opened?.error.code}`)
      const sink = ctx.stream()
      const source = opened.value
      try {
        for (;;) {
          const batch = yield* source.next()
          if (batch.kind === 'end') return
          if (batch.kind === 'failed') return refuse(batch.error.code, batch.error.detail)
          if (batch.kind !== 'items') continue
          for (const item of batch.items) {
            while (!sink.push(item)) if (!(yield { step: 'credit', sink })) return
          }
        }
      } finally {
        source.close()
      }
    },
    *exec(_ctx, state, query) {
      const run = runOf(state, query, false)
      if (!('id' in run)) return run
      const { argv, stdin, timeoutMs } = query
      const outcome = yield* run.runtime.exec(run.id, { argv, timeoutMs, ...(stdin === undefined ? {} : { stdin }) })
      return outcome.ok ? outcome.value : refuse(outcome.error.code, outcome.error.detail)
    }
  },
  timers: { pods: (_ctx, { workers }) => workers.wake() },
  delays: (_ctx, { workers }) => [...workers.values()].flatMap(worker => worker.delays()),
  down(ctx, state, actor, reason) {
    const runtime = state.watched.get(actor)
    if (runtime === undefined) return
    state.watched.delete(actor)
    ctx.log('containers lost', { reason })
    state.workers.lost(runtime, reason)
  }
}

function show(ctx: KubeletContext, state: KubeletState): void {
  const { workers, runtimes, registered, synced } = state
  state.shown = workers.size
  ctx.show({ ready: registered && synced, pods: workers.size, runtime: runtimes.usual.name })
}

/** What all pods of the node share. */
function surroundingsOf(ctx: KubeletContext, client: ApiClient, args: KubeletArgs) {
  const gates = gatesOf(args.gates)
  return {
    ctx: ctx as ClientContext,
    client,
    recorder: new Recorder(ctx as ClientContext, client, { component: 'kubelet', host: args.node }),
    sockets: ctx.port(socketsPort),
    health: ctx.port(grpcHealthPort),
    crypto: () => ctx.port(cryptoPort),
    addresses: new PodAddresses(args.podPrefix),
    objects: new ObjectWatches(ctx as ClientContext, client),
    services: new Services(ctx as ClientContext, client),
    faults: new PodFaults(args.faults),
    podDelayMs: args.podDelayMs ?? 0,
    gates,
    crashPace: gates.has('ReduceDefaultCrashLoopBackOffDecay') ? quickPace : usualPace
  }
}

type Kept = Pick<KubeletPluginsOptions, 'changed' | 'healthChanged' | 'pods'>

/** Undefined: it has no directory on the host. */
function pluginsOf(ctx: KubeletContext, client: ApiClient, { root, node, gates }: KubeletArgs, its: Kept): KubeletPlugins | undefined {
  if (root === undefined) return undefined
  const ports = {
    local: ctx.port(localGrpcPort),
    files: ctx.port(textFilesPort),
    folders: ctx.port(foldersPort),
    server: ctx.port(grpcPort)
  }
  return new KubeletPlugins({ ctx: ctx as ClientContext, client, node, root, gates: gatesOf(gates), ...its, ...ports })
}

/** Takes over the containers that are there, then the pods. */
function* begin(ctx: KubeletContext, state: KubeletState, client: ApiClient): Flow<void> {
  for (const runtime of state.runtimes.all) while (!(yield* runtime.recover())) yield* sleep('real', recoverRetryMs)
  if (state.plugins !== undefined) yield* state.plugins.start()
  const { workers, runtimes, args, evictor } = state
  const pods = new Informer<Pod>(ctx as ClientContext, client, { resource: resources.pods, fieldSelector: `spec.nodeName=${args.node}` })
  const found: Pod[] = []
  pods.addHandler({
    add: (pod, initial) => (initial ? void found.push(pod) : workers.add(pod)),
    update: (_old, pod) => workers.add(pod),
    delete: pod => workers.delete(pod)
  })
  pods.whenSynced(() => {
    workers.takeOver(found.splice(0))
    runtimes.removeOrphans(workers.uids())
    state.plugins?.keep(workers.uids())
    state.synced = true
    show(ctx, state)
  })
  pods.start()
  if (runtimes.usual.capabilities.programs) evictor.start()
  for (;;) {
    yield* sleep('real', reconcileMs)
    if (workers.size !== state.shown) show(ctx, state)
    for (const runtime of [...state.watched.values()]) {
      const asOfMs = ctx.clusterMs
      if (yield* runtime.recover()) workers.reconcile(runtime, asOfMs)
    }
  }
}

/** `changed`: the node's status has something new to say. */
function runtimesOf(ctx: KubeletContext, args: KubeletArgs, { state, changed }: { state(): KubeletState; changed(): void }): Runtimes {
  const isAdded = (image: string): boolean => findModule(image, state().args.images ?? []) !== undefined
  const resolve = imageResolver(args.unknownImages ?? 'refuse')
  const pull = (image: string) => {
    const pulled = resolve(image, state().args.images)
    return pulled.ok && args.tls ? { ...pulled, kubeletCertificate: { certPem: args.tls.certPem, keyPem: args.tls.keyPem } } : pulled
  }
  if (args.runtime === 'simulated') {
    const exited = (report: ContainerReport): void => state().workers.exited(report)
    const options = { startDelayMs: args.startDelayMs ?? 0, exited, pull, isMissing: saysMissing, boot: args.boot }
    return new Runtimes([new SimulatedRuntime(ctx as ClientContext, options)], isAdded)
  }
  const machine = machineOf(ctx.self)
  const supervisor = (args.supervisor ?? `root/${machine}`) as Ref<SupervisorProtocol>
  const reaching = <A extends ActorRuntimeOptions['actor']>(actor: A, runtime: () => ContainerRuntime) => ({
    machine,
    actor,
    need: () => ctx.tell(supervisor, 'need', { address: actor }),
    runs: () => {
      if (state().watched.has(actor)) return
      state().watched.set(actor, runtime())
      ctx.monitor(actor)
    }
  })
  const standIn: ContainerRuntime = new StandInRuntime(ctx, { ...reaching(containersThread(machine), () => standIn), pull })
  if (args.runtime !== 'runc') return new Runtimes([standIn], isAdded)
  const runc: ContainerRuntime = new RuncRuntime(ctx, { ...reaching(runcAddress(machine), () => runc), changed })
  return new Runtimes([runc, standIn], isAdded)
}

const runIds = (worker: PodWorker): readonly string[] => containersOf(worker.pod).flatMap(({ name }) => worker.view(name)?.run?.id ?? [])

const notHere = (pod: string): Refusal => refuse('not found', `pod ${JSON.stringify(pod)} does not run here`)

function runOf(
  state: KubeletState,
  { namespace, pod, container }: Pick<LogQuery, 'namespace' | 'pod' | 'container'>,
  previous: boolean
): { readonly id: string; readonly runtime: ContainerRuntime } | Refusal {
  const worker = state.workers.find(namespace, pod)
  if (worker === undefined) return notHere(pod)
  if (worker.runtime.openLog === undefined) return refuse('not supported', 'simulated containers write no log and run no command')
  const run = logRun(worker.pod, container, worker.view(container), previous)
  return 'id' in run ? { id: run.id, runtime: worker.runtime } : refuse('bad request', run.fault)
}

const logOptions = ({ namespace: _, pod: _pod, container: _container, previous: _previous, ...options }: LogQuery): LogOptions => options
