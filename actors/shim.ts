// The shim holds the stand-in containers of one machine, as containerd's shims hold theirs. So they outlive the kubelet
// and the runtime.
//
// It spawns a `container` actor for each container, and stores volumes through the shell port. Its protocol and logic
// are in lib/containers/stand-in: see protocol.ts, machine-containers.ts and machine-volumes.ts.

import { cpuHandlers, type MachineCpu, type OfferReply } from '../lib/containers/cpu/index.js'
import {
  MachineVolumes,
  type ShimProtocol,
  StandInContainers,
  type StandInContainersOptions
} from '../lib/containers/stand-in/index.js'
import type { Actor, Ref } from '../lib/runtime/actor/index.js'
import { container } from './container.js'
import type { Revisable, SupervisorProtocol } from './supervisor.js'

export interface ShimArgs extends StandInContainersOptions {
  /**
   * The DNS server to start together with the first container. It then has its records even if the API fails before the
   * first lookup.
   */
  readonly dns?: { readonly actor: string; readonly supervisor: Ref<SupervisorProtocol> }
}

interface ShimState {
  readonly children: StandInContainers
  readonly volumes: MachineVolumes
  readonly cpu: MachineCpu
}

export const shim: Actor<ShimProtocol & Revisable<ShimArgs>, ShimArgs, ShimState> = {
  name: 'shim',
  // Container actors run in the same thread. Their I/O ports are declared here, so that the thread loads them when it
  // starts.
  ports: container.ports as NonNullable<typeof container.ports>,
  init(ctx, args) {
    if (args.dns !== undefined) ctx.tell(args.dns.supervisor, 'need', { address: args.dns.actor })
    const volumes = new MachineVolumes(ctx)
    const children = new StandInContainers(ctx, args, volumes, (address, childArgs, options) =>
      ctx.spawn(address, container, childArgs, options)
    )
    return { children, volumes, cpu: children.cpu }
  },
  on: {
    // The requests of the runtime and the kubelet about containers.
    start: (_ctx, { children }, config) => children.start(config),
    list: (_ctx, { children }) => children.list(),
    ping: () => undefined,
    setPaused: (_ctx, { children }, { id, isPaused }) => children.setPaused(id, isPaused),
    resumeThread: (_ctx, { children }, { id }) => children.resumeThread(id),
    remove: (_ctx, { children }, { id }) => children.remove(id),

    // Calls and probes wait for the node's cores.
    ...cpuHandlers,
    *offerCalls(_ctx, { children }, offer) {
      const replies: OfferReply[] = []
      for (const calls of offer.calls) replies.push(yield* children.offerCalls(offer, calls))
      return replies
    },

    // The kubelet's requests about volumes.
    openVolume: (_ctx, { volumes }, volume) => volumes.open(volume),
    provide: (_ctx, { volumes }, request) => volumes.provide(request),
    readVolumeFile: (_ctx, { volumes }, file) => volumes.readFile(file),
    measure: (_ctx, { volumes }, request) => volumes.measure(request),
    forget: (_ctx, { volumes }, volume) => volumes.remove(volume),
    *refresh(_ctx, { children, volumes }, changed) {
      const rejection = yield* volumes.refresh(changed)
      if (rejection === undefined) children.notifyVolumesChanged(changed)
      return rejection
    },

    // Messages from the containers.
    exited: (_ctx, { children }, report) => children.handleExit(report),
    programUses: (_ctx, { cpu }, { id, cores }) => cpu.change(id, { programCores: cores }),
    neighbours(_ctx, { children }, { config, sight: visibility, told: signal }) {
      const processes = children.visibleProcesses(config, visibility)
      return signal === undefined ? processes : children.signalProcess(processes, signal)
    },

    // The supervisor sends new arguments when the user's images change.
    revise(_ctx, { children }, args) {
      children.setOptions(args)
      return {}
    }
  },
  down: (_ctx, { children }, address, reason) => children.handleActorDeath(address, reason)
}
