// Scheduler: kube-scheduler. Gives pods without a node one, if it leads; otherwise it watches, ready to take over.
//
// What it decides is lib/kubernetes/scheduler's. Here is who leads (Lease kube-scheduler in kube-system), what informers tell, and the writes:
// bindings, conditions, events, victims of preemption, at most `writesMax` at a time. Nothing is polled: a turn that hears of
// a pod or a node decides. Losing the lease ends it, as it ends upstream's process; its supervisor starts it again.

import { socketsPort } from '../lib/io/sockets/index.js'
import { ApiClient, type ApiRef, Elector, identityOf, isNotFound, Recorder, resources } from '../lib/kubernetes/client/index.js'
import { type GateChoice, gatesOf } from '../lib/kubernetes/gates/index.js'
import type { Pod } from '../lib/kubernetes/kinds/index.js'
import { type Condition, setCondition } from '../lib/kubernetes/object/index.js'
import {
  agreedVictims,
  type BindDecision,
  type Decision,
  deallocate,
  defaultSchedulerName,
  type ElectionSettings,
  type Extender,
  HttpExtender,
  type NodesQuestion,
  type PluginHostProtocol,
  type PodInfo,
  preBind,
  runExtenders,
  Scheduler,
  SchedulerInformers,
  type SchedulerSettings,
  schedulerSettings,
  type UnschedulableDecision,
  type UserPlugin,
  UserPluginExtender,
  type VictimsQuestion
} from '../lib/kubernetes/scheduler/index.js'
import { type Actor, type Context, type Flow, machineOf, type Ref } from '../lib/runtime/actor/index.js'
import { assert } from '../lib/runtime/std/index.js'

export interface SchedulerArgs {
  readonly apiservers: readonly ApiRef[]
  readonly gates?: GateChoice
  /** A KubeSchedulerConfiguration as plain data, without faults; default: one profile, all plugins. */
  readonly configuration?: unknown
  /** The user's own. Behind the first is `scheduler-plugin-0` of this machine, and so on. */
  readonly plugins?: readonly UserPlugin[]
  /** Goes before the configuration's; schedulers with leases of their own lead at once. */
  readonly election?: ElectionSettings
  /** Identifies the process when several processes form one cluster. */
  readonly startId?: string
}

export interface SchedulerProtocol {
  /** How many pods wait, by where they are in the queue. */
  queued(): Readonly<Record<string, number>>
}

type SchedulerTimer = 'again' | 'due'
type SchedulerContext = Context<SchedulerProtocol, SchedulerTimer>

interface SchedulerState {
  readonly scheduler: Scheduler
  readonly client: ApiClient
  /** By the name of the scheduler that a pod asked for, which its events name. */
  readonly recorders: ReadonlyMap<string, Recorder>
  readonly elector: Elector
  readonly informers: SchedulerInformers
  readonly extenders: readonly Extender[]
  writes: number // In flight.
  readonly questions: (NodesQuestion | VictimsQuestion)[] // For extenders.
  isAsking: boolean
  dueMs: number // What the timer `due` is set to, on the cluster's clock.
}

const writesMax = 64
const questionsMax = 1_000
const costPerTurnMax = 20_000 // Looks at a node; some 20 ms.
const costOfPod = 20 // Beside its looks at nodes.
const verifyTimeoutMs = 60_000

export const scheduler: Actor<SchedulerProtocol, SchedulerArgs, SchedulerState, SchedulerTimer> = {
  name: 'scheduler',
  ports: [socketsPort],
  init(ctx, args) {
    const { profiles, backOff, election, extenders: configured } = settingsOf(args)
    const client = new ApiClient(ctx, { apiservers: args.apiservers, fieldManager: 'kube-scheduler' })
    const hasExtenders = (pod: PodInfo): boolean => extenders.some(extender => extender.isInterested(pod))
    const core = new Scheduler({ random: ctx.random, profiles, backOff, hasExtenders, gates: gatesOf(args.gates) })
    const extenders: Extender[] = [
      ...(args.plugins ?? []).map(({ name }, at) => {
        const host = `${machineOf(ctx.self)}/scheduler-plugin-${at}` as string as Ref<PluginHostProtocol>
        return new UserPluginExtender(
          name,
          host,
          core.cluster,
          () => state.informers.seen,
          pod => core.pluginOf(pod, name)
        )
      }),
      ...configured.map(settings => new HttpExtender(settings, { sockets: ctx.port(socketsPort), client }))
    ]
    const state: SchedulerState = {
      scheduler: core,
      client,
      recorders: new Map(profiles.map(({ schedulerName: component }) => [component, new Recorder(ctx, client, { component })])),
      elector: new Elector(ctx, client, {
        name: 'kube-scheduler',
        ...election,
        ...args.election,
        namespace: 'kube-system',
        identity: identityOf(ctx.self, args.startId),
        started: () => ctx.show({ leader: true, holder: ctx.self }),
        stopped: reason => ctx.stop(`leadership lost: ${reason}`),
        observed: holder => ctx.show({ leader: state.elector.leading, holder })
      }),
      informers: new SchedulerInformers(ctx, client, core),
      extenders,
      writes: 0,
      questions: [],
      isAsking: false,
      dueMs: Number.POSITIVE_INFINITY
    }
    ctx.show({ leader: false, holder: '' })
    state.elector.start()
    return state
  },
  on: {
    queued: (_ctx, state) => state.scheduler.queue.counts()
  },
  timers: {
    again: () => undefined, // Their turns are followed by `settled`.
    due: (_ctx, state) => {
      state.dueMs = Number.POSITIVE_INFINITY
    }
  },
  settled: decide,
  // Bindings may still be on their way: the apiserver binds a pod once, whoever leads.
  stopping(_ctx, { elector }) {
    elector.stop()
  }
}

function settingsOf({ configuration = defaultConfiguration, plugins, gates }: SchedulerArgs): SchedulerSettings {
  const read = schedulerSettings(configuration, plugins, gatesOf(gates))
  assert(read.ok, 'the configuration of the scheduler has faults', { faults: read.ok ? '' : read.faults.join('; ') })
  return read.settings
}

const defaultConfiguration = { apiVersion: 'kubescheduler.config.k8s.io/v1', kind: 'KubeSchedulerConfiguration' }

const recorderFor = ({ recorders }: SchedulerState, { spec }: Pod): Recorder =>
  recorders.get(spec.schedulerName ?? defaultSchedulerName) as Recorder

/** Decides on as many pods as a turn may, and sees to it that the next turn comes when there is more to do. */
function decide(ctx: SchedulerContext, state: SchedulerState): void {
  const { scheduler: core, elector, informers } = state
  if (!elector.leading || !informers.synced) return
  const nowMs = ctx.clusterMs
  for (let cost = 0; cost < costPerTurnMax; ) {
    if (state.writes >= writesMax || state.questions.length >= questionsMax) return // The end of a write or an answer is a turn.
    const decision = core.next(nowMs)
    if (decision === undefined) break
    cost += costOfPod + decision.visited
    carryOut(ctx, state, decision)
  }
  if (core.queue.hasNext(nowMs)) return ctx.timer('again', 'real', 0)
  const dueMs = core.queue.dueMs()
  if (dueMs === state.dueMs) return
  state.dueMs = dueMs
  if (dueMs === Number.POSITIVE_INFINITY) ctx.cancel('due')
  else ctx.timer('due', 'cluster', Math.max(0, dueMs - nowMs))
}

function carryOut(ctx: SchedulerContext, state: SchedulerState, decision: Decision): void {
  switch (decision.kind) {
    case 'bind':
      // Volumes and devices that somebody has yet to prepare may take minutes: they hold up nobody else's writes.
      if (decision.volumes !== undefined || decision.devices?.timeoutMs !== undefined)
        return void ctx.run(bindPrepared(ctx, state, decision))
      return write(ctx, state, decision.devices === undefined ? bind(ctx, state, decision) : bindPrepared(ctx, state, decision))
    case 'failed':
      return write(ctx, state, tellFailed(ctx, state, decision.pod, decision.message))
    case 'whichNode':
    case 'whichVictims':
      state.questions.push(decision)
      if (!state.isAsking) ctx.run(askExtenders(ctx, state))
      return
    case 'unschedulable':
      return tellUnschedulable(ctx, state, decision)
  }
}

/** One question after the other, as upstream: what extenders say of a pod may depend on where the last one went. Other pods need not wait. */
function* askExtenders(ctx: SchedulerContext, state: SchedulerState): Flow<void> {
  const { scheduler: core, extenders, questions } = state
  state.isAsking = true
  try {
    for (let question = questions.shift(); question !== undefined; question = questions.shift()) {
      const { pod } = question
      const decision =
        question.kind === 'whichNode'
          ? core.nodesAnswered(question, yield* runExtenders(extenders, pod, question.nodes), ctx.clusterMs)
          : core.victimsAnswered(question, yield* agreedVictims(extenders, pod, question.victims.candidates), ctx.clusterMs)
      if (decision?.kind === 'whichVictims') questions.unshift(decision)
      else if (decision !== undefined) carryOut(ctx, state, decision)
    }
  } finally {
    state.isAsking = false
  }
}

function tellUnschedulable(ctx: SchedulerContext, state: SchedulerState, decision: UnschedulableDecision): void {
  const { pod, message, victims, nominatedNodeName, demoted, idleClaim } = decision
  recorderFor(state, pod.pod).event(pod.pod, 'Warning', 'FailedScheduling', message)
  const status = statusPatch(ctx, state, decision)
  if (status !== undefined) write(ctx, state, patchStatus(ctx, state, pod, status))
  if (idleClaim !== undefined) write(ctx, state, deallocate(ctx, state.client, idleClaim, decision.isLeftOver))
  for (const other of demoted) write(ctx, state, patchStatus(ctx, state, other, { nominatedNodeName: '' }))
  for (const victim of victims) write(ctx, state, evict(ctx, state, pod, victim, nominatedNodeName ?? ''))
}

function write(ctx: SchedulerContext, state: SchedulerState, flow: Flow<void>): void {
  state.writes++
  ctx.run(counted(state, flow))
}

function* counted(state: SchedulerState, flow: Flow<void>): Flow<void> {
  try {
    yield* flow
  } finally {
    state.writes--
  }
}

// Binding ------------------------------------------------------------------------------------------

function* bindPrepared(ctx: SchedulerContext, state: SchedulerState, decision: BindDecision): Flow<void> {
  const { scheduler: core, client } = state
  const { pod, nodeName } = decision
  // Autoscalers, and a scheduler that takes over, see where the pod is expected.
  if (core.cluster.gates.has('NominatedNodeNameForExpectation')) yield* patchStatus(ctx, state, pod, { nominatedNodeName: nodeName })
  const fault = yield* preBind({ ctx, client, cluster: core.cluster, recorder: recorderFor(state, pod.pod) }, decision)
  if (fault === undefined) return write(ctx, state, bind(ctx, state, decision))
  core.bindFailed(pod.uid, ctx.clusterMs)
  yield* tellFailed(ctx, state, pod, fault)
}

function* bind(ctx: SchedulerContext, state: SchedulerState, { pod, nodeName }: BindDecision): Flow<void> {
  const { scheduler: core, client } = state
  const at = { ...pod.pod.metadata, uid: pod.uid }
  const sinceMs = ctx.clusterMs
  const byExtender = yield* boundByExtender(state, pod, nodeName)
  if (typeof byExtender === 'string') {
    core.bindFailed(pod.uid, ctx.clusterMs)
    return yield* tellFailed(ctx, state, pod, `binding rejected: ${byExtender}`)
  }
  const result = byExtender ? ({ ok: true } as const) : yield* client.bind(at, nodeName)
  const isBound = result.ok || (!result.error.definite && (yield* isBoundTo(ctx, state, pod, nodeName)))
  if (isBound) {
    core.bound(pod.uid)
    // The kubelet may have started the pod by now.
    recorderFor(state, pod.pod).event(pod.pod, 'Normal', 'Scheduled', `Successfully assigned ${pod.key} to ${nodeName}`, sinceMs)
    return
  }
  core.bindFailed(pod.uid, ctx.clusterMs)
  if (result.ok || isNotFound(result)) return // It was deleted meanwhile: the informer will say so.
  yield* tellFailed(ctx, state, pod, `binding rejected: running Bind plugin "DefaultBinder": ${result.error.message}`)
}

/** False: nobody but us binds it. A text: why an extender did not. */
function* boundByExtender({ extenders }: SchedulerState, pod: PodInfo, nodeName: string): Flow<boolean | string> {
  for (const extender of extenders) {
    if (extender.bind === undefined || !extender.isInterested(pod)) continue
    const fault = yield* extender.bind(pod, nodeName)
    if (fault === undefined) return true
    if (!extender.isIgnorable) return fault
  }
  return false
}

function* tellFailed(ctx: SchedulerContext, state: SchedulerState, pod: PodInfo, message: string): Flow<void> {
  ctx.log('binding failed', { pod: pod.key, message })
  recorderFor(state, pod.pod).event(pod.pod, 'Warning', 'FailedScheduling', message)
  const condition = unscheduled(ctx, pod.pod, 'SchedulerError', message)
  const cleared = state.scheduler.cluster.gates.has('NominatedNodeNameForExpectation') && { nominatedNodeName: '' }
  if (condition || cleared) yield* patchStatus(ctx, state, pod, { ...(condition && { conditions: [condition] }), ...cleared })
}

/** Nobody knows whether the binding was made: its object says so. Until it can be read, the pod keeps its place. */
function* isBoundTo(ctx: SchedulerContext, { client }: SchedulerState, pod: PodInfo, nodeName: string): Flow<boolean> {
  for (;;) {
    const read = yield* client.get(resources.pods, pod.pod.metadata, { timeoutMs: verifyTimeoutMs })
    if (read.ok) return read.value.metadata.uid === pod.uid && read.value.spec.nodeName === nodeName
    if (isNotFound(read)) return false
    ctx.log('binding not verified', { pod: pod.key, message: read.error.message })
    yield { step: 'sleep', clock: 'real', delayMs: 1000 }
  }
}

// What is said of pods that have no node ---------------------------------------------------------------

type StatusPatch = { readonly conditions?: readonly Condition[]; readonly nominatedNodeName?: string }

function statusPatch(ctx: SchedulerContext, { scheduler: core }: SchedulerState, decision: UnschedulableDecision): StatusPatch | undefined {
  const { pod, message, nominatedNodeName } = decision
  const newest = core.queue.get(pod.uid)?.pod.pod ?? pod.pod
  const condition = unscheduled(ctx, newest, 'Unschedulable', message)
  if (condition === undefined && nominatedNodeName === undefined) return undefined
  return {
    ...(condition === undefined ? {} : { conditions: [condition] }),
    ...(nominatedNodeName === undefined ? {} : { nominatedNodeName })
  }
}

/** The condition to write; undefined: the pod has it. */
function unscheduled(ctx: SchedulerContext, { metadata, status }: Pod, reason: string, message: string): Condition | undefined {
  const generation = metadata.generation
  const wanted: Condition = { type: 'PodScheduled', status: 'False', reason, message }
  if (generation !== undefined && generation > 0) wanted.observedGeneration = generation
  const before = status?.conditions ?? []
  const after = setCondition(before, wanted, ctx.clusterMs)
  return after === before ? undefined : after.find(({ type }) => type === 'PodScheduled')
}

function* patchStatus(ctx: SchedulerContext, { client }: SchedulerState, pod: PodInfo, status: StatusPatch): Flow<void> {
  // With its uid, so that the status is not that of another pod of the name.
  const patch = { metadata: { uid: pod.uid }, status }
  const result = yield* client.patch(resources.pods, pod.pod.metadata, patch, { type: 'strategic', subresource: 'status' })
  if (!result.ok && !isNotFound(result)) ctx.log('status not written', { pod: pod.key, message: result.error.message })
}

/** Deletes a victim of preemption, having said why in its status. */
function* evict(ctx: SchedulerContext, state: SchedulerState, pod: PodInfo, victim: PodInfo, nodeName: string): Flow<void> {
  const { scheduler: core, client } = state
  if (victim.terminating) return
  const { generation } = victim.pod.metadata
  const wanted: Condition = {
    type: 'DisruptionTarget',
    status: 'True',
    ...(generation === undefined ? {} : { observedGeneration: generation }),
    reason: 'PreemptionByScheduler',
    message: `${pod.pod.spec.schedulerName ?? defaultSchedulerName}: preempting to accommodate a higher priority pod`
  }
  const before = victim.pod.status?.conditions ?? []
  const condition = setCondition(before, wanted, ctx.clusterMs).find(({ type }) => type === wanted.type)
  if (condition !== undefined) yield* patchStatus(ctx, state, victim, { conditions: [condition] })
  const deleted = yield* client.delete(resources.pods, victim.pod.metadata, { preconditions: { uid: victim.uid } })
  if (deleted.ok) {
    recorderFor(state, pod.pod).event(victim.pod, 'Normal', 'Preempted', `Preempted by pod ${pod.uid} on node ${nodeName}`)
  } else if (!isNotFound(deleted)) {
    core.spared(victim.uid, pod.uid, ctx.clusterMs)
    ctx.log('victim not deleted', { pod: victim.key, message: deleted.error.message })
  }
}
