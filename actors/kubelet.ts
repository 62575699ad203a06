// The kubelet is the agent of one node. It registers the Node, renews its Lease and runs the pods that are bound to it.
// Containers outlive the kubelet: after a restart it adopts the existing ones, and cleans up those of deleted pods.
//
// It talks to the API servers, to the actors of the node's container runtimes, and to plugins on the host. Its logic is
// in lib/kubernetes/kubelet, starting with component-wiring.ts and sync-loop.ts. lib/containers/node-runtimes creates
// the runtimes.

import type { CpuEvents } from '../lib/containers/cpu/index.js'
import { createNodeRuntimes, type NodeRuntimesOptions } from '../lib/containers/node-runtimes/index.js'
import { type ContainerEvents, podDiskPort } from '../lib/containers/runtime/index.js'
import type { GrpcOwner } from '../lib/io/grpc/index.js'
import { type HttpOwner, httpPort } from '../lib/io/http/index.js'
import type { NodeUsage } from '../lib/kubernetes/client/index.js'
import {
  assembleKubelet,
  type ExecQuery,
  type ExecResult,
  type KubeletComponents,
  type KubeletOptions,
  kubeletPortKinds,
  type LogQuery,
  type PodFault,
  type PodQuery,
  type ShutdownGrace,
  type StarvedResource
} from '../lib/kubernetes/kubelet/index.js'
import { type Actor, machineOf, type Ref, type Stream } from '../lib/runtime/actor/index.js'
import type { FaultInjectable, Revisable, SupervisorProtocol } from './supervisor.js'

export interface KubeletArgs extends KubeletOptions, NodeRuntimesOptions {
  /** The supervisor that starts a runtime's actor when it is first needed. The default is `root/<machine>`. */
  readonly supervisor?: string
}

export interface KubeletProtocol
  extends ContainerEvents,
    CpuEvents,
    HttpOwner,
    GrpcOwner,
    FaultInjectable<readonly PodFault[]>,
    Revisable<KubeletArgs> {
  /**
   * Streams a container's log in the format of `pods/log`. It is rejected with `not found` if the pod is not on this
   * node, and with `bad request` if the requested run of the container does not exist or has not started.
   */
  logs(query: LogQuery): Stream<Uint8Array>
  /** Runs one command to completion, without a terminal. */
  exec(command: ExecQuery): ExecResult
  /** Returns the ID of the container's latest run. */
  findContainer(query: LogQuery): string
  /** Returns the resource usage of the node and its pods, as a metrics server would have it. */
  usage(): NodeUsage
  /** Deletes the files of a volume of the local provisioner, and returns whether they are gone. */
  deleteVolume(volume: { readonly name: string }): boolean
  /** Simulates another process that uses up the listed resources of the machine. Resources not listed are released. */
  exhaust(request: { readonly resources: readonly StarvedResource[] }): Record<string, never>
  /**
   * Terminates the pods in order of priority, because the machine is about to be turned off. The caller repeats the
   * request until the reply is true, which means that all pods have ended. Undefined `graces` cancel the shutdown.
   */
  shutDown(request: { readonly graces: readonly ShutdownGrace[] | undefined }): boolean
  /**
   * Kills one or all of a pod's running containers, and returns their names. It is rejected with `not found` if the pod
   * is not on this node.
   */
  killPod(pod: PodQuery): readonly string[]
  /** Returns true if the runtime has paused the selected containers, or if none of them is running. */
  isPodPaused(pod: PodQuery): boolean
  /** Returns true if the pod's runtime has no program for any of these images. */
  areImagesSimulated(query: PodQuery & { readonly images: readonly string[] }): boolean
}

interface KubeletState extends KubeletComponents {
  /** The images that the user has added. They are the only argument that `revise` changes. */
  images: KubeletArgs['images']
}

export const kubelet: Actor<KubeletProtocol, KubeletArgs, KubeletState, 'pods'> = {
  name: 'kubelet',
  mailboxMax: 16_384,
  ports: [...kubeletPortKinds, podDiskPort],
  init(ctx, args) {
    const supervisor = (args.supervisor ?? `root/${machineOf(ctx.self)}`) as Ref<SupervisorProtocol>
    const components = assembleKubelet(ctx, args, listener =>
      createNodeRuntimes(ctx, args, {
        listener,
        currentImages: () => state.images,
        startActor: address => ctx.tell(supervisor, 'need', { address })
      })
    )
    const state: KubeletState = { ...components, images: args.images }
    components.start()
    return state
  },
  scrape: ({ workers }) => workers.probeMetrics.families(),
  on: {
    logs: (ctx, { containerRequests }, query) => containerRequests.streamLogs(query, () => ctx.stream()),
    exec: (_ctx, { containerRequests }, query) => containerRequests.exec(query),
    findContainer: (_ctx, { containerRequests }, query) => containerRequests.findId(query),
    usage: (_ctx, { usageCollector }) => usageCollector.collectScraped(),
    deleteVolume: (_ctx, { volumeCleaner }, { name }) => volumeCleaner.deleteFiles(name),
    areImagesSimulated: (_ctx, { workers }, { namespace, name, images }) =>
      images.every(image => workers.find(namespace, name)?.runtime.standInFor(image)?.simulated === true),
    containerExited: (_ctx, { runtimeMonitor }, report) => runtimeMonitor.handleExit(report),
    containerCalled(_ctx, { runtimes }, { id }) {
      for (const { cpu } of runtimes.all) cpu?.calledIds.add(id)
    },
    checkRuntime: (ctx, { runtimeMonitor }) => runtimeMonitor.handleWarning(ctx.from),
    signalIgnored: (_ctx, { workers }, { pod, name }) => workers.get(pod.uid)?.containers.handleIgnoredSignal(name),
    revise(_ctx, state, { images }) {
      state.images = images
      for (const worker of [...state.workers.values()]) worker.containers.imagesChanged()
      return {}
    },

    // These messages inject faults.
    *exhaust(_ctx, { evictor }, { resources }) {
      yield* evictor.exhaust(resources)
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
    *killPod(_ctx, { containerRequests, runtimeMonitor }, pod) {
      const runs = runtimeMonitor.runsOf(pod)
      const killed = containerRequests.kill(pod)
      const ids = Array.isArray(killed) ? killed.flatMap(name => runs.get(name) ?? []) : []
      yield* runtimeMonitor.awaitKilled(pod, ids)
      return killed
    },
    isPodPaused: (_ctx, { workers, syncLoop }, { namespace, name, container }) =>
      workers.find(namespace, name)?.containers.arePaused(container) ?? syncLoop.isSynced,

    // The http port sends these events for the kubelet's HTTPS server.
    httpRequest: (_ctx, { server }, request) => server.request(request),
    httpClosed: (_ctx, { server }, { id }) => server.handleDisconnect(id),
    httpStalled: (ctx, _state, { id }) => ctx.tell(ctx.port(httpPort), 'abort', { ids: [id] }),

    // Plugins call the kubelet over gRPC. All of their calls are unary, so the streaming events are ignored.
    grpcCall: (_ctx, { plugins }, call) => plugins?.handleCall(call),
    grpcMessage: () => undefined,
    grpcHalfClosed: () => undefined,
    grpcClosed: () => undefined,
    grpcStalled: () => undefined,
    grpcDrained: () => undefined
  },
  timers: { pods: (_ctx, { workers }) => workers.wake() },
  delays: (_ctx, { workers }) => [...workers.values()].flatMap(worker => worker.delays()),
  down: (_ctx, { runtimeMonitor }, actor, reason) => runtimeMonitor.handleDown(actor, reason)
}
