// Creates the components of a kubelet and connects them, as upstream's `NewMainKubelet` does.

import { cryptoPort } from '../../io/crypto/index.js'
import { foldersPort } from '../../io/driver-directories/index.js'
import { grpcPort } from '../../io/grpc/index.js'
import { grpcHealthPort } from '../../io/grpc-health/index.js'
import { httpPort } from '../../io/http/index.js'
import { localGrpcPort } from '../../io/local-grpc/index.js'
import { socketsPort } from '../../io/sockets/index.js'
import { textFilesPort } from '../../io/text-files/index.js'
import type { Context, Flow } from '../../runtime/actor/index.js'
import {
  ApiClient,
  EventRecorder,
  Holds,
  Informer,
  type NodeUsage,
  noRateLimit,
  RequestFailures,
  resources
} from '../client/index.js'
import { gatesOf, versionOf } from '../feature-gates/index.js'
import type { Pod } from '../kinds/index.js'
import { PullQueue } from './containers/pull-queue.js'
import { defaultBackOff, reducedBackOff } from './crash-back-off.js'
import { Evictor } from './eviction/evictor.js'
import { NodePressure } from './eviction/node-pressure.js'
import { ObjectWatches } from './inputs/configmap-secret-watches.js'
import { PodObjectCache } from './inputs/pod-object-cache.js'
import { ServiceCache } from './inputs/service-cache.js'
import { resolveNodeConfig } from './node/node-config.js'
import { NodeAgent, resolveNodeIntervals } from './node/registration-and-heartbeat.js'
import { type RuntimeActors, RuntimeHealth } from './node/runtime-health.js'
import type { NodeRuntimes } from './node/runtime-selection.js'
import { NodeShutdown } from './node/shutdown.js'
import { UsageCollector } from './node/usage-collector.js'
import type { KubeletOptions } from './options.js'
import { KubeletPlugins, type KubeletPluginsOptions } from './plugins/kubelet-plugins.js'
import { PodFaults } from './pod-faults.js'
import { PodAddressAllocator } from './pods/pod-address-allocator.js'
import { Relist } from './pods/relist.js'
import { RuntimeMonitor } from './pods/runtime-monitor.js'
import { PodWorkers } from './pods/workers.js'
import { KubeletAuth } from './server/auth.js'
import { KubeletServer } from './server/kubelet-server.js'
import { kubeletPort, listenAsKubelet } from './server/listener.js'
import { ContainerRequests } from './server/logs-exec-kill-handlers.js'
import { isMirror } from './static-pods/mirror-pod.js'
import { StaticPods } from './static-pods/static-pods.js'
import { StatusQueue } from './status/status-queue.js'
import { SyncLoop } from './sync-loop.js'
import { defaultKubeletTiming } from './timing.js'
import { LocalVolumeCleaner } from './volumes/local-volume-cleaner.js'

/** Upstream's `kubeAPIQPS` and `kubeAPIBurst`. Events have the same limit, in a bucket of their own. */
const apiRateLimit = { qps: 50, burst: 100 }

/** The kinds of I/O port that the kubelet's components use. */
export const kubeletPortKinds = [
  socketsPort,
  grpcHealthPort,
  httpPort,
  textFilesPort,
  localGrpcPort,
  foldersPort,
  grpcPort,
  cryptoPort
]

/** The components that the kubelet actor's handlers call. */
export interface KubeletComponents {
  readonly workers: PodWorkers
  readonly syncLoop: SyncLoop
  readonly runtimeMonitor: RuntimeMonitor
  readonly containerRequests: ContainerRequests
  readonly server: KubeletServer
  readonly evictor: Evictor
  readonly shutdown: NodeShutdown
  readonly volumeCleaner: LocalVolumeCleaner
  /** This is undefined if the kubelet has no directory on the host. */
  readonly plugins: KubeletPlugins | undefined
  readonly usageCollector: UsageCollector
  readonly runtimes: NodeRuntimes
  /** Registers the node, opens the HTTPS server and starts the sync loop. */
  readonly start: () => void
}

/** The callbacks through which container runtimes notify the kubelet. */
export interface RuntimeListener {
  /** Reports that a runtime's actor is running, so that the kubelet can monitor it. */
  readonly actorResponded: (actors: RuntimeActors) => void
  /** Reports that a runtime's actor was needed and did not reply. */
  readonly actorFailed: (actors: RuntimeActors) => void
  /** Reports a change that belongs in the Node's status. */
  readonly statusChanged: () => void
}

/** The actor must call `workers.wake()` when its timer `pods` fires. */
export function assembleKubelet(
  ctx: Context<unknown, 'pods'>,
  options: KubeletOptions,
  createRuntimes: (listener: RuntimeListener) => NodeRuntimes
): KubeletComponents {
  const { node, tls } = options
  const facts = resolveNodeConfig(options, {
    version: versionOf(gatesOf(options.gates)),
    ...(tls !== undefined && { port: kubeletPort })
  })
  const startsFromCache = !gatesOf(options.gates).has('WatchListClient')
  const timing = { ...apiRateLimit, ...options.clientTiming }
  const holds = new Holds(ctx, ctx.self)
  const client = new ApiClient(ctx, {
    apiservers: options.apiservers,
    fieldManager: 'kubelet',
    startsFromCache,
    timing,
    failures: new RequestFailures(holds),
    throttling: { requests: new Holds(ctx, ctx.self, 'requests') }
  })

  // The components depend on each other, so these callbacks refer to components that are created further down.
  const statusChanged = (): void => agent.requestStatusUpdate()
  const listPods = (): readonly Pod[] => [...workers.values()].map(({ pod }) => pod)
  const measureUsage = (): Flow<NodeUsage> => usageCollector.collect()
  const measureMemoryAndDisk = (): Flow<NodeUsage> => usageCollector.collectMemoryAndDisk()

  const runtimes = createRuntimes({
    actorResponded: actors => runtimeMonitor.handleResponse(actors),
    actorFailed: actors => runtimeHealth.check(actors),
    statusChanged
  })
  const plugins = createPlugins(ctx, client, options, {
    onStatusChange: statusChanged,
    onHealthChange: () => workers.deviceHealthChanged(),
    pods: listPods
  })
  const runtimeHealth: RuntimeHealth = new RuntimeHealth(ctx, {
    onRelisted: (actors, askedAtMs) => runtimeMonitor.handleRelist(actors, askedAtMs),
    onRecovered: () => workers.syncAll()
  })
  const podHost = { ...createPodDependencies(ctx, client, options, runtimeHealth), ...plugins, runtimes, facts, holds }
  const { recorder, nodeCache } = podHost
  const pressure = new NodePressure()
  const workers: PodWorkers = new PodWorkers(ctx, podHost, pressure, delayMs => ctx.timer('pods', 'cluster', delayMs))
  const runtimeMonitor: RuntimeMonitor = new RuntimeMonitor(ctx, workers, runtimeHealth, podHost.relist)
  const containerRequests = new ContainerRequests(workers)

  const evictionDependencies = {
    ctx,
    recorder,
    pressure,
    workers: () => [...workers.values()],
    onStatusChange: statusChanged
  }
  const evictor = new Evictor({ ...evictionDependencies, runtimes, facts, usage: measureMemoryAndDisk })
  const shutdown = new NodeShutdown({ ...evictionDependencies, node })
  const volumeCleaner = new LocalVolumeCleaner({ ctx, client, node, nodeCache, runtimes })
  const resolutionMs = podHost.timing.metricsResolutionMs
  const usageCollector = new UsageCollector({ ctx, workers, runtimes, evictor, resolutionMs })
  const server = new KubeletServer(
    { ctx, http: ctx.port(httpPort), workers, runtimes, facts, usage: measureUsage, csiDrivers: plugins?.csiDrivers },
    new KubeletAuth(ctx, client, node)
  )
  const syncLoop = new SyncLoop({
    ctx,
    client,
    recorder,
    pool: options.pool,
    node,
    nodeCache,
    workers,
    runtimes,
    runtimeMonitor,
    runtimeHealth,
    evictor,
    plugins
  })
  const agent = new NodeAgent(ctx, client.withOwnRateLimit(noRateLimit), recorder, {
    facts,
    nodeCache,
    pressure,
    runtime: runtimes.defaultRuntime,
    runtimeHealth,
    isRebooted: podHost.isRebooted,
    ...resolveNodeIntervals(options),
    ...(plugins && { plugins: () => plugins.status }),
    onRegistered: () => {
      // Static pods start after the node has registered. An invalid manifest is reported in a single Event, which the
      // API might not accept before then.
      new StaticPods({ ctx, client, recorder, nodeCache, mirrors: () => listPods().filter(isMirror) }, options).start()
      syncLoop.handleNodeRegistered()
    }
  })
  const start = (): void => {
    nodeCache.start()
    agent.start()
    if (tls !== undefined) ctx.run(listenAsKubelet(ctx, facts.hostIp, tls))
    ctx.run(syncLoop.run())
  }
  return {
    workers,
    syncLoop,
    runtimeMonitor,
    containerRequests,
    server,
    evictor,
    shutdown,
    volumeCleaner,
    plugins,
    usageCollector,
    runtimes,
    start
  }
}

/** Creates the clients, caches and settings that all pod workers of the node share. */
function createPodDependencies(
  ctx: Context<unknown>,
  client: ApiClient,
  options: KubeletOptions,
  runtimeHealth: RuntimeHealth
) {
  const gates = gatesOf(options.gates)
  const objects = new ObjectWatches(ctx, client)
  const timing = { ...defaultKubeletTiming, ...options.timing }
  return {
    timing,
    runtimeHealth,
    relist: new Relist(ctx, timing.relistPeriodMs, runtimeHealth),
    pulls: new PullQueue(ctx, timing),
    ctx,
    client,
    recorder: new EventRecorder(ctx, client.withOwnRateLimit(), { component: 'kubelet', host: options.node }),
    statuses: new StatusQueue(ctx, client),
    sockets: ctx.port(socketsPort),
    health: ctx.port(grpcHealthPort),
    crypto: () => ctx.port(cryptoPort),
    addresses: new PodAddressAllocator(options.podPrefix),
    objects,
    podObjects: new PodObjectCache(ctx, client, objects),
    services: new ServiceCache(ctx, client),
    nodeCache: new Informer(ctx, client, { resource: resources.nodes, fieldSelector: `metadata.name=${options.node}` }),
    faults: new PodFaults(options.faults),
    podDelayMs: options.podDelayMs ?? 0,
    gates,
    isRebooted: options.boot !== undefined,
    inheritsPods: options.inheritsPods === true && options.restarts === undefined,
    crashBackOff: gates.has('ReduceDefaultCrashLoopBackOffDecay') ? reducedBackOff : defaultBackOff
  }
}

function createPlugins(
  ctx: Context<unknown>,
  client: ApiClient,
  { root, node, gates }: KubeletOptions,
  callbacks: Pick<KubeletPluginsOptions, 'onStatusChange' | 'onHealthChange' | 'pods'>
): KubeletPlugins | undefined {
  if (root === undefined) return undefined
  const ports = {
    local: ctx.port(localGrpcPort),
    files: ctx.port(textFilesPort),
    folders: ctx.port(foldersPort),
    server: ctx.port(grpcPort)
  }
  return new KubeletPlugins({ ctx, client, node, root, gates: gatesOf(gates), ...callbacks, ...ports })
}
