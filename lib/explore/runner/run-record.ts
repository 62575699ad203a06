// Records one run while it is in progress, and compares it with the reference. The result is the plain `Run` value that the oracles check.

import { brokenNow } from '../../checkers/index.js'
import type { Violation } from '../../testing/index.js'
import { isExpected, type Mark, type Phase, type Plan, type RecordedStep, type Reference, type Run } from '../analysis/index.js'
import type { SearchOptions, Step } from './options.js'
import type { Position, Recorder } from './recorder.js'

export interface RunSpec {
  readonly plan?: Plan
  readonly omitted?: string
  readonly route?: Route
  /** Unset while the reference is being learned. Each step then ends when the operator has been idle for `patienceMs`. */
  readonly reference?: Reference
  readonly patienceMs: number
  readonly isPatient?: true
  readonly lastStep?: string
  /**
   * If set, the run ends at the first step that the operator acts on. After the user's last step, the run waits this
   * long for the operator to act.
   */
  readonly firstWriteMs?: number
  /** How long to wait for late writes after the last step seems to be over. */
  readonly lateWaitMs?: number
}

/** Steps that replace the user's steps. The runner does not append its usual steps that delete and recreate the objects. */
export interface Route {
  readonly steps: readonly Step[]
  /**
   * The names of the steps that are not compared with the reference. Each ends when `isDone` returns true, or after
   * `patienceMs` of idle time.
   */
  readonly own?: readonly string[]
  isDone?(run: Run, quietMs: number): boolean
}

export const hasActed = ({ role, requests, commands }: RecordedStep): boolean =>
  role !== 'start' && (commands.length > 0 || requests.some(({ changed }) => changed))

export class RunRecord {
  /** The steps that have ended. */
  readonly steps: RecordedStep[] = []
  step: Pick<RecordedStep, 'name' | 'role'> = { name: 'start', role: 'start' }
  /** The current step is still being applied: it is waiting for the operator, or the API keeps failing it. */
  isApplying = false
  refusal: string | undefined
  fired: Run['fired']
  deposed: Run['deposed']
  open: { readonly from: Position; readonly beganMs: number; isAtRest: boolean; silenceMs: number }
  readonly #spec: RunSpec
  readonly #options: SearchOptions
  readonly #recorder: Recorder
  readonly #exits: Run['exits']
  readonly #marks: Mark[] = []
  readonly #broken = new Map<string, Run['broken'][number]>()
  readonly #beganMs = performance.now()

  constructor(spec: RunSpec, options: SearchOptions, recorder: Recorder, exits: Run['exits']) {
    this.#spec = spec
    this.#options = options
    this.#recorder = recorder
    this.#exits = exits
    this.open = this.#opened()
  }

  get watched(): string[] {
    return this.#recorder.resources(({ verb }) => verb === 'watch')
  }

  /** The current step as the reference recorded it. */
  get usual(): RecordedStep | undefined {
    return this.#spec.reference?.runs[0]?.steps.find(({ name }) => name === this.step.name)
  }

  get phase(): Phase {
    const { from, beganMs, isAtRest, silenceMs } = this.open
    return { ...this.#recorder.since(from), isAtRest, silenceMs, ms: this.#recorder.nowMs - beganMs }
  }

  /** The steps that have ended, followed by the current one. */
  get stepsSoFar(): RecordedStep[] {
    const refusal = this.refusal ?? (this.isApplying && !this.open.isAtRest ? 'the step did not end' : undefined)
    const listedAtAnyVersion = this.#recorder.resources(({ verb, resourceVersion }) => verb === 'list' && resourceVersion === '0')
    const { name, role } = this.step
    const step = { ...this.phase, name, role, isUnseen: false, watched: this.watched, listedAtAnyVersion }
    return [...this.steps, refusal === undefined ? step : { ...step, refusal }]
  }

  mark(what: Mark['what'], text: string, atMs = Date.now()): void {
    this.#marks.push({ atMs, what, text })
  }

  isRight(steps: readonly RecordedStep[]): boolean {
    return isExpected(this.#spec.reference as Reference, this.toRun(steps)) && this.unmet().length === 0
  }

  /** An `eventually` invariant must hold after the user's last step, and after any other step after which it holds in the reference. */
  unmet(): readonly Violation[] {
    const { eventually = {}, steps } = this.#options
    const unmet = brokenNow(eventually, this.#recorder.past.now)
    if (this.step.name === steps.at(-1)?.name) return unmet
    const isKept = ({ steps }: Run, guarantee: string): boolean => steps[this.steps.length]?.kept?.includes(guarantee) === true
    return unmet.filter(({ guarantee }) => this.#spec.reference?.runs.every(run => isKept(run, guarantee)))
  }

  noteBroken(unmet: readonly Violation[], step = this.step.name): void {
    for (const broken of [...this.#recorder.past.broken, ...unmet])
      if (!this.#broken.has(broken.guarantee)) this.#broken.set(broken.guarantee, { ...broken, step })
  }

  endStep(isUnseen: boolean, unwatched: readonly string[] = []): void {
    const invariants = Object.entries(this.#options.eventually ?? {})
    const kept = invariants.filter(([, invariant]) => !invariant(this.#recorder.past.now)).map(([guarantee]) => guarantee)
    const reads = this.#spec.plan === undefined ? this.#recorder.readsSince(this.open.from) : []
    this.push({ ...(this.stepsSoFar.at(-1) as RecordedStep), isUnseen, kept, unwatched, reads })
  }

  push(step: RecordedStep): void {
    this.steps.push(step)
    this.open = this.#opened()
  }

  toRun(steps: readonly RecordedStep[] = this.steps): Run {
    const { plan, omitted, patienceMs, isPatient } = this.#spec
    const { fired, deposed } = this
    return {
      ...(plan && { plan }),
      ...(omitted !== undefined && { omitted }),
      ...(isPatient && { isPatient }),
      ...(fired && { fired }),
      ...(deposed && { deposed }),
      steps,
      exits: this.#exits,
      broken: [...this.#broken.values()],
      patienceMs,
      log: '',
      secrets: this.#recorder.secrets,
      history: this.#recorder.history,
      marks: this.#marks.toSorted((a, b) => a.atMs - b.atMs),
      ms: performance.now() - this.#beganMs
    }
  }

  #opened(): RunRecord['open'] {
    return { from: this.#recorder.position, beganMs: this.#recorder.nowMs, isAtRest: true, silenceMs: 0 }
  }
}
