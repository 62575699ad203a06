// runc: what runs the real containers of one machine, in a thread of its own. It is to a kubelet what containerd is, and outlives it.
//
// It knows the containers, each a child of it. Sandboxes, images, volumes and processes are its port's, and end with it.

import { HostPorts } from '../lib/containers/pod-network/index.js'
import { type ContainerNews, type RuncOwner, type RuncProtocol, runcPort } from '../lib/containers/runc/index.js'
import {
  type ContainerEvents,
  containerAddress,
  podDiskPort,
  type RuntimeProtocol,
  reportedConfig
} from '../lib/containers/runtime/index.js'
import { type SocketsOwner, socketsPort } from '../lib/io/sockets/index.js'
import type {
  ContainerReport,
  ImagePull,
  ImageStatus,
  PullProgress,
  SandboxConfig,
  SandboxReport
} from '../lib/kubernetes/kubelet/index.js'
import {
  type Actor,
  type Answer,
  type AskName,
  ask,
  type Body,
  type Context,
  credit,
  type Flow,
  type Later,
  machineOf,
  type Outcome,
  open,
  passOn,
  type Ref,
  type Refusal,
  refuse,
  type Sink,
  type Source
} from '../lib/runtime/actor/index.js'
import { runcContainer } from './runc-container.js'

type Protocol = RuntimeProtocol & ContainerNews & RuncOwner & SocketsOwner

interface RuncState {
  readonly known: Map<string, ContainerReport> // By address.
  readonly starting: Map<string, Later<ContainerReport>>
  readonly hostPorts: HostPorts
  /** Pulls, and sandboxes that are made or stopped. */
  working: number
  shownWorking: number
}

const portTimeoutMs = 120_000
const containersMax = 2_000

export const runc: Actor<Protocol, Record<never, never>, RuncState> = {
  name: 'runc',
  ports: [runcPort, socketsPort, podDiskPort],
  init: ctx => ({
    known: new Map(),
    starting: new Map(),
    hostPorts: new HostPorts(ctx, ctx.port(socketsPort)),
    working: 0,
    shownWorking: 0
  }),
  on: {
    version: ctx => ofPort(ctx, 'version'),
    runSandbox: (ctx, state, config) => counted(state, runSandbox(ctx, state, config)),
    stopSandbox(ctx, state, pod) {
      state.hostPorts.close(pod.uid)
      return counted(state, ofPort(ctx, 'stopSandbox', pod))
    },
    removeSandbox(ctx, state, pod) {
      state.hostPorts.close(pod.uid)
      for (const { config } of [...state.known.values()]) if (config.pod.uid === pod.uid) remove(ctx, state, config.id)
      return ofPort(ctx, 'removeSandbox', pod)
    },
    listSandboxes: ctx => ofPort(ctx, 'listSandboxes'),

    imageStatus: (ctx, _state, named) => ofPort(ctx, 'imageStatus', named),
    similarImages: (ctx, _state, named) => ofPort(ctx, 'similarImages', named),
    listImages: ctx => ofPort(ctx, 'listImages'),
    pullImage: (ctx, state, pull) =>
      counted(
        state,
        pullImage(ctx, pull, () => ctx.stream())
      ),

    openVolume: (ctx, _state, volume) => ofPort(ctx, 'openVolume', volume),
    provide: (ctx, _state, place) => ofPort(ctx, 'provide', place),
    readVolumeFile: (ctx, _state, file) => ofPort(ctx, 'readVolumeFile', file),
    measure: (ctx, _state, volumes) => ofPort(ctx, 'measure', volumes),
    forget: (ctx, _state, volume) => ofPort(ctx, 'forget', volume),
    refresh: (ctx, _state, volumes) => ofPort(ctx, 'refresh', volumes),

    start(ctx, { known, starting }, config) {
      const address = addressOf(ctx, config.id)
      if (known.has(address)) return refuse('exists', `container ${config.id}`)
      if (known.size >= containersMax) return refuse('overloaded', `${containersMax} containers on ${machineOf(ctx.self)}`)
      known.set(address, { config: reportedConfig(config), phase: 'running', startedAtMs: ctx.clusterMs, notes: [] })
      ctx.spawn(address.slice(address.indexOf('/') + 1), runcContainer, { config, port: ctx.port(runcPort), runtime: ctx.self })
      const later = ctx.defer()
      starting.set(address, later)
      return later
    },
    list: (_ctx, { known }) => [...known.values()],
    setPaused(ctx, { known }, container) {
      const address = addressOf(ctx, container.id)
      const report = known.get(address)
      if (report?.phase !== 'running') return undefined
      known.set(address, { ...report, isPaused: container.isPaused })
      return ofPort(ctx, 'setPaused', container)
    },
    remove: (ctx, state, { id }) => remove(ctx, state, id),

    changed: (ctx, state, report) => note(ctx, state, report),
    refused: (ctx, state, { id, error }) => remove(ctx, state, id, passOn(error)),
    connection: (_ctx, { hostPorts }, asked) => hostPorts.endpointsFor(asked),
    nodeEnded: (ctx, _state, { reason }) => ctx.stop(reason)
  },
  // A test that waits until the cluster is at rest reads it.
  settled(ctx, state) {
    const working = state.working + state.starting.size
    if (working !== state.shownWorking) ctx.show({ working })
    state.shownWorking = working
  },
  down(ctx, state, actor, reason) {
    const report = state.known.get(actor)
    if (report === undefined || report.phase === 'exited') return
    // Its actor failed: nobody else ends it, or tells of that.
    const over: ContainerReport = { ...report, phase: 'exited', exit: { atMs: ctx.clusterMs, exitCode: 137, message: reason } }
    ctx.tell(ctx.port(runcPort), 'remove', { id: report.config.id })
    note(ctx, state, over)
    ctx.tell(`${machineOf(ctx.self)}/kubelet` as Ref<ContainerEvents>, 'containerExited', over)
  }
}

const addressOf = (ctx: Context<Protocol>, id: string): string => containerAddress(machineOf(ctx.self), id)

function* ofPort<K extends AskName<RuncProtocol>>(
  ctx: Context<Protocol>,
  type: K,
  ...body: Body<RuncProtocol, K>
): Flow<Answer<RuncProtocol, K> | Refusal> {
  const outcome = yield* ask(ctx.port(runcPort), portTimeoutMs, type, ...body)
  return outcome.ok ? outcome.value : passOn(outcome.error)
}

function* counted<V>(state: RuncState, flow: Flow<V>): Flow<V> {
  state.working++
  try {
    return yield* flow
  } finally {
    state.working--
  }
}

function* runSandbox(ctx: Context<Protocol>, { hostPorts }: RuncState, config: SandboxConfig): Flow<SandboxReport | Refusal> {
  const made = yield* ask(ctx.port(runcPort), portTimeoutMs, 'runSandbox', config)
  return made.ok ? { ...made.value, events: [...(made.value.events ?? []), ...(yield* hostPorts.open(config))] } : passOn(made.error)
}

function* pullImage(ctx: Context<Protocol>, pull: ImagePull, stream: () => Sink<PullProgress | ImageStatus>): Flow<Refusal | undefined> {
  const sink = stream()
  const opened: Outcome<Source<PullProgress | ImageStatus>> = yield* open(ctx.port(runcPort), portTimeoutMs, 'pullImage', pull)
  if (!opened.ok) return passOn(opened.error)
  try {
    for (;;) {
      const batch = yield* opened.value.next()
      if (batch.kind !== 'items') return batch.kind === 'failed' ? passOn(batch.error) : undefined
      for (const item of batch.items) if (yield* credit(sink)) sink.push(item)
    }
  } finally {
    opened.value.close()
  }
}

function note(ctx: Context<Protocol>, state: RuncState, report: ContainerReport): void {
  const address = addressOf(ctx, report.config.id)
  if (state.known.has(address)) state.known.set(address, report)
  answerStart(ctx, state, address, report)
}

function remove(ctx: Context<Protocol>, state: RuncState, id: string, why = refuse('failed', 'the container was removed')): void {
  const address = addressOf(ctx, id)
  if (!state.known.delete(address)) return
  answerStart(ctx, state, address, why)
  ctx.stopActor(address, 'removed')
  ctx.tell(ctx.port(runcPort), 'remove', { id })
}

function answerStart(ctx: Context<Protocol>, { starting }: RuncState, address: string, outcome: ContainerReport | Refusal): void {
  const later = starting.get(address)
  starting.delete(address)
  if (later !== undefined) ctx.answer(later, outcome)
}
