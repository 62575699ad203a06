// The runc actor is the runtime for the real containers of one machine. It serves the kubelet as containerd does. It
// runs in its own thread, so the containers survive a restart of the kubelet.
//
// It spawns a child actor for each container (runc-container.ts), and forwards most other requests to the runc port.
// The port manages the sandboxes, images, volumes and processes, and ends when this actor does. The protocol is in
// lib/containers/runtime/protocol.ts, and the logic is in lib/containers/runc.

import { HostPorts } from '../lib/containers/pod-network/index.js'
import {
  askRuncPort,
  type ContainerNotifications,
  PendingOperations,
  RuncContainers,
  type RuncOwner,
  relayImagePull,
  runcPort
} from '../lib/containers/runc/index.js'
import { podDiskPort, type RuntimeProtocol } from '../lib/containers/runtime/index.js'
import { type SocketsOwner, socketsPort } from '../lib/io/sockets/index.js'
import type { SandboxConfig, SandboxReport } from '../lib/kubernetes/kubelet/index.js'
import { type Actor, type Context, type Flow, propagateFailure, Rejection } from '../lib/runtime/actor/index.js'
import { runcContainer } from './runc-container.js'

type Protocol = RuntimeProtocol & ContainerNotifications & RuncOwner & SocketsOwner

interface RuncState {
  readonly containers: RuncContainers
  readonly hostPorts: HostPorts
  readonly operations: PendingOperations
}

export const runc: Actor<Protocol, Record<never, never>, RuncState> = {
  name: 'runc',
  ports: [runcPort, socketsPort, podDiskPort],
  init: ctx => ({
    containers: new RuncContainers(ctx, (address, args) => ctx.spawn(address, runcContainer, args)),
    hostPorts: new HostPorts(ctx, ctx.port(socketsPort)),
    operations: new PendingOperations(ctx)
  }),
  on: {
    version: ctx => askRuncPort(ctx, 'version'),

    // The kubelet's requests about pod sandboxes.
    runSandbox: (ctx, { hostPorts, operations }, config) => operations.track(runSandbox(ctx, hostPorts, config)),
    stopSandbox(ctx, { hostPorts, operations }, pod) {
      hostPorts.close(pod.uid)
      return operations.track(askRuncPort(ctx, 'stopSandbox', pod))
    },
    removeSandbox(ctx, { containers, hostPorts }, pod) {
      hostPorts.close(pod.uid)
      containers.removeAllInPod(pod.uid)
      return askRuncPort(ctx, 'removeSandbox', pod)
    },
    listSandboxes: ctx => askRuncPort(ctx, 'listSandboxes'),

    // The kubelet's requests about images.
    imageStatus: (ctx, _state, image) => askRuncPort(ctx, 'imageStatus', image),
    similarImages: (ctx, _state, image) => askRuncPort(ctx, 'similarImages', image),
    listImages: ctx => askRuncPort(ctx, 'listImages'),
    pullImage: (ctx, { operations }, pull) => operations.track(relayImagePull(ctx, pull, () => ctx.stream())),

    // The kubelet's requests about volumes.
    openVolume: (ctx, _state, volume) => askRuncPort(ctx, 'openVolume', volume),
    provide: (ctx, _state, request) => askRuncPort(ctx, 'provide', request),
    readVolumeFile: (ctx, _state, file) => askRuncPort(ctx, 'readVolumeFile', file),
    measure: (ctx, _state, volumes) => askRuncPort(ctx, 'measure', volumes),
    forget: (ctx, _state, volume) => askRuncPort(ctx, 'forget', volume),
    refresh: (ctx, _state, volumes) => askRuncPort(ctx, 'refresh', volumes),

    // The kubelet's requests about containers.
    start: (ctx, { containers }, config) => containers.start(config, () => ctx.defer()),
    list: (_ctx, { containers }) => containers.list(),
    ping: () => undefined,
    setPaused: (_ctx, { containers }, request) => containers.setPaused(request),
    remove: (_ctx, { containers }, { id }) => containers.remove(id),

    // Messages from the containers, the sockets port and the runc port.
    changed: (_ctx, { containers }, report) => containers.handleReport(report),
    refused: (_ctx, { containers }, { id, error }) => containers.remove(id, propagateFailure(error)),
    connection: (_ctx, { hostPorts }, connection) => hostPorts.endpointsFor(connection),
    nodeEnded: (ctx, _state, { reason }) => ctx.stop(reason)
  },
  settled: (_ctx, { containers, operations }) => operations.publish(containers.startingCount),
  down: (_ctx, { containers }, address, reason) => containers.handleActorDeath(address, reason)
}

/** Creates a pod's sandbox, then opens its host ports. The report includes the events of both steps. */
function* runSandbox(
  ctx: Context<Protocol>,
  hostPorts: HostPorts,
  config: SandboxConfig
): Flow<SandboxReport | Rejection> {
  const sandbox = yield* askRuncPort(ctx, 'runSandbox', config)
  if (sandbox instanceof Rejection) return sandbox
  return { ...sandbox, events: [...(sandbox.events ?? []), ...(yield* hostPorts.open(config))] }
}
