// Calls a Service or the API at a steady rate, without waiting for earlier calls, and counts the responses.

import { faultKindOf } from '../../../faults/index.js'
import { isOfControlMachine } from '../../../kubernetes/names/index.js'
import type { FailedServiceCall } from '../diagnosis/index.js'
import {
  failedCall,
  inFlightCallsMax,
  OutageTracker,
  type ProbeCallResult,
  pauseWarnings,
  probeIntervalMs,
  type RunClock,
  withBaseline
} from '../probe/index.js'
import { CallTracer } from './call-tracer.js'
import { type ApiCall, awaitResult, type ExperimentHost, sleep, type Task } from './cluster-interface.js'
import type { ObjectSelection } from './expected-condition.js'
import type { ActionStep, Experiment, ProbeWithBounds } from './experiment.js'
import type { Disruption } from './step-executor.js'
import { SampleRecorder } from './timeline.js'

/** The ConfigMap that the `api/write` probe writes to. It is deleted at the end of the run. */
export const probeObject: ObjectSelection = {
  path: '',
  resource: 'configmaps',
  name: 'kabuki-probe',
  namespace: 'kube-system',
  selector: ''
}

/** The state of the experiment run that a prober needs. */
export interface ProberRunState {
  /** The start of the run, on the host's clock. */
  readonly startedMs: number
  readonly disruptions: readonly Disruption[]
  isFinished(): boolean
  /** No call starts while time is skipped, because it would stand for an unknown part of that time. */
  isSkippingTime?(): boolean
}

export const failedCallsMax = 100_000

export class ExperimentProber {
  readonly probe: ProbeWithBounds
  readonly stats: OutageTracker
  readonly samples: SampleRecorder
  /** A diagnosis sets this to an empty list, which then collects the failed calls. */
  failedCalls: Omit<FailedServiceCall, 'probe' | 'service'>[] | undefined
  successesInARow = 0
  /** When each failed call started, on the host's clock. Only the first `failedCallsMax` are kept. */
  readonly failureTimesMs: number[] = []
  /** When the first successful call after the last failed one started. It is undefined while calls fail. */
  recoveredAtMs: number | undefined = Number.NEGATIVE_INFINITY
  readonly #host: ExperimentHost
  readonly #activeDisruptions = new Map<Disruption, (endedMs: number) => void>()
  /** How many of the disruptions have been recorded in the statistics. */
  #recordedCount = 0
  #writes = 0
  #target: ProbeWithBounds['call']

  constructor(host: ExperimentHost, probe: ProbeWithBounds, experiment?: Pick<Experiment, 'probes' | 'simulator'>) {
    this.#host = host
    this.probe = probe
    this.stats = new OutageTracker(probe.everyMs)
    this.samples = new SampleRecorder(probe.name, experiment?.simulator === undefined ? 1 : experiment.probes.length)
    this.#target = probe.call
  }

  /**
   * Makes calls that are not counted until one succeeds, and later calls are compared with that one. Returns the reason
   * if none succeeds in time.
   */
  *awaitResponse(withinMs: number): Task<string | undefined> {
    for (const deadlineMs = this.#host.nowMs() + withinMs; ; yield* sleep(this.#host, probeIntervalMs)) {
      const response = yield* this.#call()
      if (response.isAnswered && typeof this.#target !== 'string') {
        this.#target = withBaseline(this.#target, response)
        this.stats.observe(response)
      }
      if (response.isAnswered) return undefined
      if (this.#host.nowMs() >= deadlineMs) return response.why
    }
  }

  /** Returns warnings about what the probe could not detect in a run with these steps. */
  warnings(steps: readonly ActionStep[], clock?: RunClock): string[] {
    const { name, call } = this.probe
    const warnings = [...this.stats.report(clock).warnings]
    const actions = steps.flatMap(step => (step.verb === 'fault' ? [step.fault.action] : []))
    if (typeof call !== 'string') warnings.push(...pauseWarnings(call, actions))
    return warnings.map(warning => `${name}: ${warning}`)
  }

  *#call(): Task<ProbeCallResult> {
    const call = this.#target
    const { path, timeoutMs } = this.probe
    if (typeof call !== 'string') return yield* awaitResult(this.#host.probe(call), `${path}.call`)
    const request: ApiCall =
      call === 'api/read' ? { method: 'GET', path: '/api/v1/namespaces/default' } : this.#nextWriteRequest()
    const startedMs = this.#host.nowMs()
    const pending = this.#host.request(request, timeoutMs)
    const response = yield* awaitResult(pending)
    const tookMs = Math.min(timeoutMs, (pending.doneAtMs ?? this.#host.nowMs()) - startedMs)
    if (response.ok) return { isAnswered: true, why: '', tookMs }
    return { ...failedCall(response.error.message), ...(tookMs >= timeoutMs - 1 && { tookMs }) }
  }

  /** Makes calls until the run is over, and then waits for the outstanding responses. */
  *run(state: ProberRunState): Task<boolean> {
    const tracer = this.#host.trace === undefined ? undefined : new CallTracer(this.#host, this.probe)
    try {
      return yield* this.#makeCalls(state, tracer)
    } finally {
      tracer?.flush()
    }
  }

  *#makeCalls(state: ProberRunState, tracer: CallTracer | undefined): Task<boolean> {
    const { startedMs, isFinished, isSkippingTime, disruptions } = state
    const pendingCalls: {
      readonly atMs: number
      readonly isAfterSkip: boolean
      readonly task: Task<ProbeCallResult>
      response?: ProbeCallResult | undefined
    }[] = []
    const isIdle = (): boolean => pendingCalls.length === 0 && this.#recordedCount === disruptions.length
    let isAfterSkip = false
    for (let dueMs = 0; pendingCalls.length > 0 || !isFinished(); yield) {
      // A fault is recorded at once, because its end would otherwise be noticed only at the next call.
      while (isIdle() && this.#host.nowMs() - startedMs < dueMs - 0.5 && !isFinished()) yield
      const atMs = Math.round(this.#host.nowMs() - startedMs)
      if (isSkippingTime?.() === true) isAfterSkip = true
      else if (atMs >= dueMs && !isFinished()) {
        if (pendingCalls.filter(({ response }) => response === undefined).length < inFlightCallsMax)
          pendingCalls.push({ atMs, isAfterSkip, task: this.#call() })
        isAfterSkip = false
        dueMs = atMs - (atMs % this.probe.everyMs) + this.probe.everyMs
      }
      for (const call of pendingCalls.filter(({ response }) => response === undefined)) {
        call.response = call.task.next().value ?? undefined
        if (call.response === undefined) continue
        const { isAnswered, why, tookMs = atMs - call.atMs } = call.response
        if (!isAnswered && (this.failedCalls?.length ?? 0) < failedCallsMax)
          this.failedCalls?.push({
            atMs: call.atMs,
            untilMs: atMs,
            why,
            node: call.response.node,
            refusal: call.response.refusal,
            endpoint: call.response.endpoint
          })
        this.samples.add({ atMs: call.atMs, tookMs, outcome: isAnswered ? 'succeeded' : 'failed', detail: why })
      }
      // A call is attributed to a fault when the call is recorded, so the faults must be recorded first.
      while (this.#recordedCount < disruptions.length && disruptions[this.#recordedCount]?.response?.done !== false)
        this.#recordDisruption(disruptions[this.#recordedCount++] as Disruption, startedMs)
      for (
        let [first] = pendingCalls;
        first?.response !== undefined && this.#recordedCount === disruptions.length;
        [first] = pendingCalls
      ) {
        this.stats.recordCall(first.atMs, first.response, first.isAfterSkip)
        tracer?.add(startedMs + first.atMs, first.response)
        this.#countCall(startedMs + first.atMs, first.response.isAnswered)
        pendingCalls.shift()
      }
    }
    return true
  }

  #countCall(atMs: number, isAnswered: boolean): void {
    this.successesInARow = isAnswered ? this.successesInARow + 1 : 0
    this.recoveredAtMs = isAnswered ? (this.recoveredAtMs ?? atMs) : undefined
    if (!isAnswered && this.failureTimesMs.length < failedCallsMax) this.failureTimesMs.push(atMs)
  }

  /** Polls the active faults, and records in the statistics when each one ends. */
  *trackFaultEnds({ startedMs, isFinished }: ProberRunState): Task<boolean> {
    for (; !isFinished(); yield* sleep(this.#host, probeIntervalMs)) {
      while (this.#activeDisruptions.size === 0 && !isFinished()) yield
      const active = [...this.#activeDisruptions]
      if (active.length === 0) continue
      const { faults } = yield* awaitResult(this.#host.faults())
      for (const [disruption, end] of active) {
        if (
          disruption.response === undefined
            ? !disruption.isFinished
            : faults.some(({ id }) => id === disruption.response.value?.id)
        )
          continue
        end(Math.round(this.#host.nowMs() - startedMs))
        this.#activeDisruptions.delete(disruption)
      }
    }
    return true
  }

  #recordDisruption(disruption: Disruption, startedMs: number): void {
    const { step, atMs, response } = disruption
    if (step.verb === 'fault' && (response?.value === undefined || faultKindOf(step.fault).endsFaults === true)) return
    // A Service keeps working without the control plane, but the API does not, so only Service and pod probes set this
    // flag.
    const isOfControlPlane =
      typeof this.probe.call !== 'string' && response?.value?.targets.every(isOfControlMachine) === true
    this.#activeDisruptions.set(
      disruption,
      this.stats.recordFault({ text: step.name, atMs: Math.round(atMs - startedMs), isOfControlPlane })
    )
  }

  /** Builds a write with a new value each time, because a write that changes nothing does not reach the store. */
  #nextWriteRequest(): ApiCall {
    const { name, namespace } = probeObject
    return {
      method: 'PATCH',
      path: `/api/v1/namespaces/${namespace}/configmaps/${name}?fieldManager=kabuki-probe&force=true`,
      body: { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name }, data: { call: String(++this.#writes) } },
      contentType: 'application/apply-patch+yaml'
    }
  }
}
