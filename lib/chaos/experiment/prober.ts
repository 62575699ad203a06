// Calls a Service or the API at a steady rate, without waiting for earlier calls, and counts the responses.

import { kindOf } from '../../faults/index.js'
import { failure, type ProbeAnswer, ProbeTally, pauseWarnings, probeEveryMs, underWayMax, withBaseline } from '../probe/index.js'
import type { ObjectName } from './condition.js'
import type { BoundProbe, Single } from './experiment.js'
import { type ApiCall, answerOf, type ExperimentHost, sleep, type Task } from './host.js'
import type { Harm } from './performer.js'
import { isBounded } from './values.js'

/** The ConfigMap that the `api/write` probe writes to. It is deleted at the end of the run. */
export const probeObject: ObjectName = { path: '', resource: 'configmaps', name: 'kabuki-probe', namespace: 'kube-system', selector: '' }

/** The state of the experiment run that a prober needs. */
export interface Course {
  /** The start of the run, on the host's clock. */
  readonly beganMs: number
  readonly harms: readonly Harm[]
  isOver(): boolean
}

export class Prober {
  readonly probe: BoundProbe
  readonly tally: ProbeTally
  readonly #host: ExperimentHost
  readonly #inForce = new Map<Harm, (endedMs: number) => void>()
  /** How many of the disruptions have been recorded in the statistics. */
  #told = 0
  #writes = 0
  #target: BoundProbe['call']

  constructor(host: ExperimentHost, probe: BoundProbe) {
    this.#host = host
    this.probe = probe
    this.tally = new ProbeTally(probe.everyMs)
    this.#target = probe.call
  }

  /** Makes a call that is not counted. If it succeeds, later calls are compared with it. */
  *takeBaseline(): Task<ProbeAnswer> {
    const answer = yield* this.#call()
    if (!answer.isAnswered || typeof this.#target === 'string') return answer
    this.#target = withBaseline(this.#target, answer)
    this.tally.observe(answer)
    return answer
  }

  /** Returns warnings about what the probe could not detect in a run with these steps. */
  warnings(steps: readonly Single[]): string[] {
    const { name, call, latencyMs } = this.probe
    const warnings = [...this.tally.report().warnings]
    const actions = steps.flatMap(step => (step.verb === 'fault' ? [step.fault.action] : []))
    if (typeof call !== 'string') warnings.push(...pauseWarnings(call, actions))
    if (this.#host.name === 'simulator') {
      const mayChange = steps.some(({ verb }) => verb === 'apply' || verb === 'patch')
      if (typeof call !== 'string' && (mayChange || call.path !== '/' || (call.statuses ?? call.body) !== undefined))
        warnings.push('the simulator runs no server, so it did not check the port, path, status or body: run it on threads too')
      if (latencyMs.some(({ bounds }) => isBounded(bounds)))
        warnings.push('latency in the simulator does not include the time that a server computes: run it on threads too')
    }
    return warnings.map(warning => `${name}: ${warning}`)
  }

  *#call(): Task<ProbeAnswer> {
    const call = this.#target
    const { path, timeoutMs } = this.probe
    if (typeof call !== 'string') return yield* answerOf(this.#host.probe(call), `${path}.call`)
    const request: ApiCall = call === 'api/read' ? { method: 'GET', path: '/api/v1/namespaces/default' } : this.#write()
    const beganMs = this.#host.nowMs()
    const answer = yield* answerOf(this.#host.request(request, timeoutMs))
    const tookMs = Math.min(timeoutMs, this.#host.nowMs() - beganMs)
    if (answer.ok) return { isAnswered: true, why: '', tookMs }
    return { ...failure(answer.error.message), ...(tookMs >= timeoutMs - 1 && { tookMs }) }
  }

  /** Makes calls until the run is over, and then waits for the outstanding responses. */
  *run({ beganMs, isOver, harms }: Course): Task<boolean> {
    const open: { readonly atMs: number; readonly task: Task<ProbeAnswer>; answer?: ProbeAnswer | undefined }[] = []
    for (let dueMs = 0; open.length > 0 || !isOver(); yield) {
      const atMs = Math.round(this.#host.nowMs() - beganMs)
      if (atMs >= dueMs && !isOver()) {
        if (open.filter(({ answer }) => answer === undefined).length < underWayMax) open.push({ atMs, task: this.#call() })
        dueMs = atMs - (atMs % this.probe.everyMs) + this.probe.everyMs
      }
      for (const call of open) call.answer ??= call.task.next().value ?? undefined
      // A call is attributed to a fault when the call is recorded, so the faults must be recorded first.
      while (this.#told < harms.length && harms[this.#told]?.answer?.done !== false) this.#tell(harms[this.#told++] as Harm, beganMs)
      for (let [first] = open; first?.answer !== undefined && this.#told === harms.length; [first] = open) {
        this.tally.called(first.atMs, first.answer)
        open.shift()
      }
    }
    return true
  }

  /** Polls the active faults, and records in the statistics when each one ends. */
  *followFaults({ beganMs, isOver }: Course): Task<boolean> {
    for (; !isOver(); yield* sleep(this.#host, probeEveryMs)) {
      const asked = [...this.#inForce]
      if (asked.length === 0) continue
      const { faults } = yield* answerOf(this.#host.faults())
      for (const [harm, end] of asked) {
        if (harm.answer === undefined ? !harm.isOver : faults.some(({ id }) => id === harm.answer.value?.id)) continue
        end(Math.round(this.#host.nowMs() - beganMs))
        this.#inForce.delete(harm)
      }
    }
    return true
  }

  #tell(harm: Harm, beganMs: number): void {
    const { step, atMs, answer } = harm
    if (step.verb === 'fault' && (answer?.value === undefined || kindOf(step.fault).mends === true)) return
    // A Service keeps working without the control plane, but the API does not, so only Service and pod probes set this flag.
    const isOfControlPlane =
      typeof this.probe.call !== 'string' && answer?.value?.targets.every(name => name.startsWith('control-')) === true
    this.#inForce.set(harm, this.tally.fault({ text: step.name, atMs: Math.round(atMs - beganMs), isOfControlPlane }))
  }

  /** Builds a write with a new value each time, because a write that changes nothing does not reach the store. */
  #write(): ApiCall {
    const { name, namespace } = probeObject
    return {
      method: 'PATCH',
      path: `/api/v1/namespaces/${namespace}/configmaps/${name}?fieldManager=kabuki-probe&force=true`,
      body: { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name }, data: { call: String(++this.#writes) } },
      contentType: 'application/apply-patch+yaml'
    }
  }
}
