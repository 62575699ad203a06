// Records why the kubelet stops, fails or restarts a pod's containers, and attributes the pod's status to those
// decisions. It also publishes why a pod is not ready.
//
// The output of a container is never recorded, because it may contain a Secret.

import { type Attribution, type Cause, machineOf, unattributed } from '../../runtime/actor/index.js'
import { firstNames } from '../../runtime/std/index.js'
import { concealOutput, hide } from '../../runtime/trace/index.js'
import { type Hold, lastChangeOf, writeOf } from '../client/index.js'
import type { Container, Pod, PodStatus, Probe } from '../kinds/index.js'
import { findCondition, historyNameOf, isBeingDeleted, parseTime } from '../object/index.js'
import {
  type ContainerRun,
  type ContainerView,
  containersOf,
  isEphemeral,
  isSidecar
} from './container-state-snapshot.js'
import type { ContainerStop } from './pod-sync-plan.js'
import type { PodHost } from './pod-worker-dependencies.js'
import type { HandlerOutcome } from './probes/handler-outcome.js'
import type { ProbeKind } from './probes/probe-state.js'
import { describeStartError } from './recorded-errors.js'

interface ProbeFailure {
  readonly verb: 'failed' | 'timed out'
  readonly detail: string
  readonly threshold: number
  readonly causes: readonly Cause[]
}

const presentTenses = { failed: 'fails', 'timed out': 'times out' } as const
const causesMax = 3
/** A rejection names a few of the pods in the way, and lets the history check more of them. */
const namedOccupantsMax = 3
const occupantsMax = 32
const detailLengthMax = 300
/** The start time in a pod's status is rounded down to the second. */
const startTimeErrorMs = 1_000

const isReady = (status: PodStatus | undefined): boolean =>
  findCondition(status?.conditions, 'Ready')?.status === 'True'
const formatTimes = (count: number): string => (count === 1 ? 'once' : `${count} times`)

/** Turns the message of a pod's status into a clause. */
export const toClause = (message: string): string =>
  message
    .trim()
    .replace(/\.$/, '')
    .replace(/^[A-Z](?=[a-z])/, letter => letter.toLowerCase())

export class PodHistory {
  readonly #host: PodHost
  readonly #owner: { readonly pod: Pod }
  /** The latest decisions. They explain every status until there is another one. */
  #decisions: readonly Cause[] | undefined
  #hasUnwrittenDecision = false
  #isStarting = false // True from the start of a container until the pod is reported ready.
  #probeFailures: Map<string, ProbeFailure> | undefined // Keyed by `container/kind`.
  #startErrors: Map<string, string> | undefined // Keyed by container.
  /** For each container whose last run this kubelet has killed, the reason for that. */
  #stops: Map<string, Attribution> | undefined
  #killedRuns: Set<string> | undefined
  #sandboxProblem: string | undefined

  constructor(host: PodHost, owner: { readonly pod: Pod }) {
    this.#host = host
    this.#owner = owner
  }

  /** Records a decision. `action` has `{}` in place of the pod. */
  decide(action: string, why: Attribution): void {
    const { ctx } = this.#host
    if (!ctx.keepsHistory) return
    const id = ctx.recordDecision(historyNameOf(this.#owner.pod), action, why)
    const unwritten = this.#hasUnwrittenDecision ? (this.#decisions ?? []) : []
    this.#decisions = [...unwritten.slice(0, causesMax - 1), id]
    this.#hasUnwrittenDecision = true
  }

  /** Returns why the pod gets a new status. `stored` is the version that the API has. */
  attributeStatus(stored: Pod, status: PodStatus): Attribution {
    if (!this.#host.ctx.keepsHistory) return unattributed
    const isExplained = this.#hasUnwrittenDecision || this.#isStarting
    if (isBeingDeleted(stored)) return { causes: [lastChangeOf(stored, 'terminating')] }
    if (!isExplained && stored.spec.readinessGates !== undefined) return { causes: [writeOf(stored)] }
    if (!isExplained && isReady(status) && !isReady(stored.status))
      return { reason: 'its containers had kept running', causes: [lastChangeOf(stored, 'Ready')] }
    return { causes: this.#decisions ?? [lastChangeOf(stored, 'node')] }
  }

  statusWritten({ causes }: Attribution, status: PodStatus): void {
    if (causes === this.#decisions) this.#hasUnwrittenDecision = false
    if (isReady(status) && !this.#hasUnwrittenDecision) this.#isStarting = false
  }

  /** `occupants` are the pods that hold what this one lacks, most important first. */
  rejected(message: string, occupants: readonly Pod[]): void {
    const assignment = lastChangeOf(this.#owner.pod, 'node')
    if (occupants.length === 0) return this.decide('rejected {}', { reason: toClause(message), causes: [assignment] })
    const names = occupants.map(({ metadata }) => metadata.name ?? '')
    const holders = `${names.length === 1 ? 'pod' : 'pods'} ${firstNames(names, namedOccupantsMax)}`
    const objects = occupants.slice(0, occupantsMax).map(historyNameOf)
    this.decide('rejected {}', {
      reason: `${toClause(message)} (in use by ${holders})`,
      causes: [assignment, { type: 'forgottenPod', objects }]
    })
  }

  // Containers -----------------------------------------------------------------------------------------

  started({ name }: Container): void {
    this.#isStarting = true
    this.#startErrors?.delete(name)
    this.#stops?.delete(name)
    for (const key of this.#probeFailures?.keys() ?? [])
      if (key.startsWith(`${name}/`)) this.#probeFailures?.delete(key)
  }

  /** `recordedMessage` replaces the message of the container's waiting state, if that may have expanded variables. */
  startFailed({ name }: Container, recordedMessage: string | undefined): void {
    if (recordedMessage === undefined) this.#startErrors?.delete(name)
    else this.#startErrors = (this.#startErrors ?? new Map()).set(name, recordedMessage)
  }

  stopping({ container, stopReason }: ContainerStop): void {
    if (stopReason === 'pod') return // The end of the whole pod has its own cause.
    const why = this.#stopAttribution(container, stopReason)
    this.#stops = (this.#stops ?? new Map()).set(container.name, why)
    this.decide(`killed the container ${container.name} of {}`, why)
  }

  #stopAttribution({ name, image }: Container, stopReason: Exclude<ContainerStop['stopReason'], 'pod'>): Attribution {
    const { pod } = this.#owner
    switch (stopReason) {
      case 'liveness':
      case 'startup':
        return this.#probeAttribution(name, stopReason)
      case 'hook':
        return { reason: 'its postStart hook had failed', causes: [] }
      case 'image':
        return { reason: `its image had changed to ${image}`, causes: [lastChangeOf(pod, 'edits')] }
      case 'resize':
        return { reason: 'its resize policy requires a restart', causes: [lastChangeOf(pod, 'edits')] }
      case 'all':
        return { reason: 'a restart rule restarts all containers', causes: this.#decisions ?? [] }
    }
  }

  /** Remembers that `kabuki chaos kill` has sent SIGKILL to a run. */
  killed(runId: string): void {
    this.#killedRuns = (this.#killedRuns ?? new Set()).add(runId)
  }

  /** Records an exit that the kubelet did not ask for. */
  exited(container: Container, run: ContainerRun): void {
    const { id, exitCode = 0 } = run
    const { pod } = this.#owner
    const isKilled = this.#killedRuns?.delete(id) === true
    if (exitCode === 0 && !pod.spec.containers.some(({ name }) => name === container.name) && !isSidecar(container))
      return
    const target = `pod/${pod.metadata.namespace}/${pod.metadata.name}`
    const causes: readonly Cause[] = isKilled
      ? [{ type: 'machineFault', machine: target, action: 'kill' }]
      : this.#host.faults.causesOf(pod, container, fault => fault.effect === 'crash')
    const action = `saw the container ${container.name} of {} exit with code ${exitCode}`
    this.decide(action, { reason: describeExit(container, run), causes })
  }

  /** Records that a container has disappeared together with its runtime or its machine. */
  lost(name: string, startedAtMs: number): void {
    const holder = this.#host.runtime.capabilities.namespaces ? 'the container runtime' : 'its shim'
    this.decide(`found the container ${name} of {} gone`, {
      reason: `${holder} or the machine had stopped`,
      causes: [{ type: 'exit', ...this.#holderSince(startedAtMs) }]
    })
  }

  /**
   * Records that a container is missing, although it runs according to the pod that this kubelet has just read. The
   * kubelet gives no reason, because it cannot tell a restart of its machine from a status that is out of date.
   */
  missing(name: string, startedAtMs: number): void {
    const { ctx, client, startedMs } = this.#host
    const { uid = '' } = this.#owner.pod.metadata
    this.decide(`found the container ${name} of {} gone`, {
      causes: [
        { type: 'missingContainer', ...this.#holderSince(startedAtMs) },
        { type: 'cache', server: client.connection.apiserver, uid, withinMs: ctx.clusterMs - startedMs }
      ]
    })
  }

  /** Returns the actor that holds the containers, and for how long it has held one that started at this time. */
  #holderSince(startedAtMs: number): { readonly address: string; readonly withinMs: number } {
    const { ctx, runtime } = this.#host
    const address = `${machineOf(ctx.self)}/${runtime.capabilities.namespaces ? 'runc' : 'shim'}`
    return { address, withinMs: ctx.clusterMs - startedAtMs + startTimeErrorMs }
  }

  // Probes ---------------------------------------------------------------------------------------------

  probeFailed(container: Container, kind: ProbeKind, probe: Probe, outcome: HandlerOutcome): void {
    const causes = this.#host.faults.causesOf(this.#owner.pod, container, fault =>
      fault.effect === 'probe' ? fault.probe === kind : fault.effect === 'pause' && probe.tcpSocket === undefined
    )
    const detail = causes.length > 0 ? '' : `: ${describeProbeFailure(container, probe, outcome)}`
    const { overload } = outcome
    const failure: Omit<ProbeFailure, 'threshold'> =
      overload === undefined
        ? { verb: 'failed', detail, causes }
        : { verb: 'timed out', detail: `, because ${overload.reason}`, causes: overload.causes }
    this.#probeFailures ??= new Map()
    this.#probeFailures.set(`${container.name}/${kind}`, { ...failure, threshold: probe.failureThreshold ?? 3 })
  }

  /** Called when a readiness probe has changed whether a running container is ready. */
  readinessChanged(name: string, isNowReady: boolean): void {
    if (!isNowReady)
      return this.decide(`found the container ${name} of {} not ready`, this.#probeAttribution(name, 'readiness'))
    this.#probeFailures?.delete(`${name}/readiness`)
    if (!this.#isStarting)
      this.decide(`found the container ${name} of {} ready`, { reason: 'its readiness probe passed again', causes: [] })
  }

  #probeAttribution(name: string, kind: ProbeKind): Attribution {
    const failure = this.#probeFailures?.get(`${name}/${kind}`)
    if (failure === undefined) return this.#restartAttribution()
    const { verb, detail, threshold, causes } = failure
    return { reason: `its ${kind} probe had ${verb} ${formatTimes(threshold)}${detail}`, causes }
  }

  /** Only a restart makes the kubelet forget that a probe has passed. */
  #restartAttribution(): Attribution {
    const { ctx } = this.#host
    const withinMs = ctx.clusterMs - (parseTime(this.#owner.pod.status?.startTime ?? '') ?? 0)
    const reason = 'the kubelet had restarted, and had not probed it yet'
    return { reason, causes: [{ type: 'exit', address: ctx.self, withinMs }] }
  }

  // Holds ----------------------------------------------------------------------------------------------

  /** `problem` says why the pod's volumes or sandbox are not ready, and is undefined once they are. */
  setSandboxProblem(problem: string | undefined): void {
    this.#sandboxProblem = problem
    if (problem !== undefined) this.#host.holds.set(this.#owner.pod, { text: `cannot start {}: ${problem}` })
  }

  publishHold(views: ReadonlyMap<string, ContainerView>, isEnding: boolean): void {
    if (this.#host.ctx.keepsHistory)
      this.#host.holds.set(this.#owner.pod, isEnding ? this.#endingHold(views) : this.#startingHold(views))
  }

  withdrawHold(): void {
    this.#host.holds.set(this.#owner.pod, undefined)
  }

  #endingHold(views: ReadonlyMap<string, ContainerView>): Hold | undefined {
    const { pod } = this.#owner
    const running = containersOf(pod).find(({ name }) => views.get(name)?.run?.phase === 'running')
    if (running === undefined) return undefined
    const hook = running.lifecycle?.preStop === undefined ? '' : 'run its preStop hook and '
    return {
      text: `waits for the container ${running.name} of {} to ${hook}exit, and sends SIGKILL when the grace period ends`
    }
  }

  #startingHold(views: ReadonlyMap<string, ContainerView>): Hold | undefined {
    const { pod } = this.#owner
    if (this.#sandboxProblem !== undefined) return { text: `cannot start {}: ${this.#sandboxProblem}` }
    for (const container of containersOf(pod)) {
      const view = views.get(container.name)
      const hold =
        view === undefined || isEphemeral(pod, container.name) ? undefined : this.#containerHold(container, view)
      if (hold !== undefined) return hold
    }
    const gate = pod.spec.readinessGates?.find(
      ({ conditionType }) => findCondition(pod.status?.conditions, conditionType)?.status !== 'True'
    )
    return gate && { text: `does not report {} as ready until its readiness gate ${gate.conditionType} is True` }
  }

  #backOffHold(name: string): Hold {
    const wait = `waits before it restarts the container ${name} of {}`
    const stop = this.#stops?.get(name)
    if (stop === undefined) return { text: `${wait}, which keeps exiting (CrashLoopBackOff)` }
    return { text: `${wait} (CrashLoopBackOff). It killed that container, because ${stop.reason}`, causes: stop.causes }
  }

  #containerHold(container: Container, { run, waiting, ready, started }: ContainerView): Hold | undefined {
    const { pod } = this.#owner
    const { name } = container
    if (waiting?.reason === 'CrashLoopBackOff') return this.#backOffHold(name)
    if (waiting !== undefined) {
      const detail = this.#startErrors?.get(name) ?? waiting.message ?? ''
      const text = `cannot start the container ${name} of {} (${waiting.reason}): ${detail}`
      return { text, causes: this.#host.faults.causesOf(pod, container, fault => fault.effect === 'pull') }
    }
    if (run?.phase !== 'running') return undefined
    const isInit = !isSidecar(container) && pod.spec.initContainers?.includes(container) === true
    if (isInit) return { text: `waits for the init container ${name} of {} to finish` }
    const kind = started ? 'readiness' : 'startup'
    const failure = ready ? undefined : this.#probeFailures?.get(`${name}/${kind}`)
    return (
      failure && {
        text: `waits for the ${kind} probe of the container ${name} of {}, which ${presentTenses[failure.verb]}${failure.detail}`,
        causes: failure.causes
      }
    )
  }
}

function describeExit(container: Container, { reason, message = '' }: ContainerRun): string | undefined {
  if (reason === 'StartError') return `its program could not be started: ${describeStartError(container, message)}`
  if (reason !== 'OOMKilled') return undefined
  const limit = container.resources?.limits?.memory
  return limit === undefined
    ? 'it ran out of memory (OOMKilled)'
    : `it used more memory than its limit of ${limit} (OOMKilled)`
}

/** The output of a command may hold a Secret, and so may its arguments. */
function describeProbeFailure({ ports = [] }: Container, probe: Probe, { result, output }: HandlerOutcome): string {
  const { exec, timeoutSeconds = 1 } = probe
  const port = (probe.httpGet ?? probe.tcpSocket)?.port
  const isUnknownName = typeof port === 'string' && result === 'error' && !ports.some(({ name }) => name === port)
  if (isUnknownName) return `the container has no port named ${port}`
  if (exec === undefined) return concealOutput(output, hide).slice(0, detailLengthMax)
  if (result === 'error') return 'its command could not be run'
  return output.startsWith('command timed out: ')
    ? `its command took longer than timeoutSeconds (${timeoutSeconds})`
    : 'its command failed'
}
