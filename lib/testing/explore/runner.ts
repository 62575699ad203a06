// Play: one run on one cluster, step by step. A step passes at once when all is quiet and as in the reference; only a difference is waited on.

import { setTimeout as sleep } from 'node:timers/promises'
import { brokenNow } from '../../proof/check/index.js'
import {
  isExpected,
  type Mark,
  type Phase,
  type Plan,
  type RecordedStep,
  type Reference,
  type Run,
  resourceOf,
  stateText
} from '../../proof/explore/index.js'
import { openRequests } from '../history.js'
import type { RuleHandle } from '../rule-handle.js'
import type { Program } from '../run/program.js'
import type { RunningCluster } from '../start-cluster.js'
import type { SearchOptions } from './options.js'
import type { Position, Recorder } from './recorder.js'
import { closingSteps, perform, type RunStep, userSteps } from './script.js'
import { Supervision } from './supervision.js'
import { type RunState, type Wait, waitUntilQuiet } from './wait.js'

/** What to play. */
export interface RunSpec {
  readonly plan?: Plan
  readonly omitted?: string
  /** Absent: it is being learnt, and each step is over when the operator has been quiet for `patienceMs`. */
  readonly reference?: Reference
  readonly patienceMs: number
  readonly isPatient?: true
  /** The run ends with this step. */
  readonly lastStep?: string
  /** The run ends with the first step on which the operator acts. If that is none of the user's, it gets so long after the last of them. */
  readonly firstWriteMs?: number
  /** How long the last step is watched for late writes after it seems over. */
  readonly lateWaitMs?: number
}

export interface RunEnvironment {
  readonly cluster: RunningCluster
  readonly operator: Program
  readonly options: SearchOptions
  /** A second process of the operator, not started. */
  standby(): Promise<Program>
}

/** A stretch that has not ended. */
interface Open {
  readonly from: Position
  readonly beganMs: number
  isAtRest: boolean
  silenceMs: number
}

/** All resources but those that come and go whatever the operator does. */
export const foreground = '-leases,-events'
const answerDelayMs = 20
const logCharactersMax = 256 << 10
/** Of a step, beyond the waits that patience allows. */
const stepMsMax = 120_000
/** For the first request, and for a step that the API fails in passing. */
const startMsMin = 10_000
const idleQuietMs = 300
/** Of a lull, beyond what the step takes in the reference. */
const idleWaitMsMax = 5_000
const idleRequestsMax = 40
/** A step that has not ended after so long a quiet is waiting for the operator. */
const stepBlockedMs = 1_000
/** A restart is expected to mend things at once, or not at all. */
const restartPatienceMs = 3_000
/** An operator that wakes up so often after it seemed done does so for ever. */
export const lateWritesMax = 6

export const hasActed = ({ role, requests, commands }: RecordedStep): boolean =>
  role !== 'start' && (commands.length > 0 || requests.some(({ changed }) => changed))

export class Runner implements RunState {
  readonly cluster: RunningCluster
  readonly recorder: Recorder
  readonly signal: AbortSignal
  readonly environment: RunEnvironment
  readonly operator: Supervision
  /** The store's revision before each step. */
  readonly revisions = new Map<string, number>()
  fired: Run['fired']
  deposed: Run['deposed']
  /** How often the operator woke up while the last step was watched for late writes. */
  lateWrites = 0
  readonly #spec: RunSpec
  readonly #script: RunStep[]
  readonly #steps: RecordedStep[] = []
  readonly #marks: Mark[] = []
  readonly #broken = new Map<string, Run['broken'][number]>()
  readonly #beganMs = performance.now()
  #step: RunStep
  #open: Open
  #isApplying = false
  #refusal: string | undefined
  #trigger: { readonly rule: RuleHandle; action(): unknown } | undefined
  #ahead: RuleHandle | undefined
  #isWrong = false

  constructor(environment: RunEnvironment, recorder: Recorder, spec: RunSpec, signal: AbortSignal) {
    this.environment = environment
    this.cluster = environment.cluster
    this.recorder = recorder
    this.signal = signal
    this.#spec = spec
    const [watched = [], ...others] = spec.reference?.runs.map(({ steps }) => steps[0]?.watched ?? []) ?? []
    const always = watched.filter(resource => others.every(other => other.includes(resource)))
    this.operator = new Supervision(environment.operator, recorder, always, (what, text) => this.#mark(what, text))
    this.#step = { name: 'start', role: 'start', apply: () => this.operator.start() }
    this.#script = [this.#step, ...userSteps(environment.options.steps)]
    this.#open = this.#opened()
  }

  /** The name of the step that begins next. Undefined: there is none, or the last one ended wrong. */
  get next(): string | undefined {
    if (this.#isWrong || (this.#steps.length > 0 && this.#step.name === this.#spec.lastStep)) return undefined
    if (this.#spec.firstWriteMs !== undefined && this.#steps.some(hasActed)) return undefined
    if (this.#steps.length === this.#script.length && this.#step.role === 'user') {
      const hasRest = this.#spec.reference?.runs[0]?.steps.some(({ name }) => name === 'delete-rest')
      this.#script.push(...closingSteps(this.environment.options.steps, this.recorder, hasRest))
    }
    return this.#script[this.#steps.length]?.name
  }

  /** The step is still being applied: it waits for the operator, or the API fails it. */
  get isApplying(): boolean {
    return this.#isApplying
  }

  /** The resources that the operator has watched so far. */
  get watched(): string[] {
    return this.recorder.resources(({ verb }) => verb === 'watch')
  }

  get run(): Run {
    return { ...this.#runOf(this.#steps), log: this.operator.log.slice(-logCharactersMax) }
  }

  /** Begins to apply the next step, and does not wait for that. */
  async begin(): Promise<void> {
    const name = this.next as string
    const step = this.#script[this.#steps.length] as RunStep
    // Timestamps have whole seconds, and operators compare them. In the reference no two steps fall into the same one.
    if (step.role === 'user' && this.#step.role === 'user') await sleep(1_000 - (Date.now() % 1_000), undefined, { signal: this.signal })
    this.#step = step
    this.#refusal = undefined
    this.revisions.set(name, this.recorder.revision)
    this.#mark('step', `Step ${name} begins`)
    if (name === this.#spec.omitted) return
    if (step.role === 'start') return void (await step.apply(this.cluster))
    this.#isApplying = true
    // Its webhooks are down with it, for however long the plan says.
    const isKeptDown = (): boolean => this.operator.leader.pid === undefined && this.operator.exits.length === 0
    void perform(step, this.cluster, { forMs: Math.max(startMsMin, this.#spec.patienceMs), isKeptDown }, this.signal)
      .catch(error => {
        this.#refusal = error instanceof Error ? error.message : String(error)
      })
      .finally(() => {
        this.#isApplying = false
      })
  }

  /** Waits until the step is over. Says whether all is as it should be. */
  async waitForStepEnd(): Promise<boolean> {
    const { reference, patienceMs, firstWriteMs = 0 } = this.#spec
    const isLast = this.#step.name === this.environment.options.steps.at(-1)?.name
    const isRight = this.recorder.cached(() => reference !== undefined && this.#isRight(this.#withStep(false)))
    const hasFailed = (): boolean => reference === undefined && (this.#refusal !== undefined || this.operator.exits.length > 0)
    // A fault may do its harm a moment after all looks right.
    const graceMs = (): number => (this.fired?.step === this.#step.name ? idleQuietMs : 0)
    await this.#wait(patienceMs, quietMs => {
      if (hasFailed()) return true
      if (this.#isApplying) return false
      if (!this.operator.isListening) return quietMs >= Math.max(patienceMs, startMsMin)
      if (isLast && quietMs < firstWriteMs && !this.#withStep(false).some(hasActed)) return false
      return quietMs >= patienceMs || (quietMs >= graceMs() && isRight())
    })
    this.operator.stopExpecting()
    return this.#open.isAtRest && (reference === undefined ? !hasFailed() : isRight())
  }

  /**
   * Waits while a fault lasts, until the operator has done what it does under it: it has asked nothing for as long as its timers take in the
   * reference. One that goes on and on, as it may on a view that is wrong, is cut short.
   */
  async waitUntilIdle(quietMsMin = 0): Promise<void> {
    if (!this.operator.isListening) await this.until(quietMs => this.operator.isListening || quietMs >= startMsMin, stepMsMax)
    const { silenceMs = 0, ms = 0, requests = [] } = this.#usual ?? {}
    const from = this.recorder.position
    const needsMs = (): number => idleQuietMs + (this.#isApplying ? stepBlockedMs : this.operator.leader.pid === undefined ? 0 : silenceMs)
    await waitUntilQuiet(this, {
      limitMs: idleWaitMsMax + ms,
      countsRequests: true,
      isOver: quietMs => quietMs >= Math.max(needsMs(), Math.min(quietMsMin, this.#spec.patienceMs)),
      isCutShort: () => this.recorder.since(from).requests.length > 2 * requests.length + idleRequestsMax
    })
  }

  async until(isOver: Wait['isOver'], limitMs: number): Promise<void> {
    await waitUntilQuiet(this, { isOver, limitMs })
  }

  /** Waits for the end of the step, and closes it. */
  async finish(): Promise<boolean> {
    if (this.#step.name === this.#spec.omitted) return this.skip()
    const isRight = await this.waitForStepEnd()
    if (isRight && this.#step.name === this.#spec.lastStep) await this.#waitForLateWrites()
    return this.close(isRight)
  }

  /** Closes a step that has come to rest. If it is wrong, the run ends, after a look at whether a restart mends it. */
  async close(isRight: boolean): Promise<boolean> {
    this.#mark('judged', `Step ${this.#step.name} ends ${isRight ? 'as expected' : 'wrong'}`)
    // A step that gave up waiting for a slow operator has done no harm if all came right in the end.
    if (isRight) this.#refusal = undefined
    this.#noteBroken(this.#unkept())
    this.#push(false, isRight ? [] : await this.#unwatched())
    this.#isWrong = !isRight
    if (!isRight && this.#spec.reference !== undefined && this.#steps.at(-1)?.isAtRest) await this.restart()
    return isRight
  }

  /** Closes a step that the operator has not seen. */
  skip(): boolean {
    this.#noteBroken([])
    this.#push(true)
    return true
  }

  /** Restarts the operator after the last step, and records what follows. */
  async restart(): Promise<void> {
    const last = this.#steps.pop() as RecordedStep
    const steps = (): RecordedStep[] => [...this.#steps, { ...last, restart: this.#phase() }]
    await this.operator.kill()
    await this.operator.start()
    const isRight = this.recorder.cached(() => this.#isRight(steps()))
    const patienceMs = this.#isWrong ? Math.min(restartPatienceMs, this.#spec.patienceMs) : this.#spec.patienceMs
    await this.#wait(patienceMs, quietMs =>
      this.operator.isListening ? quietMs >= patienceMs || isRight() : quietMs >= Math.max(patienceMs, startMsMin)
    )
    this.operator.stopExpecting()
    this.#isWrong ||= !isRight()
    this.#noteBroken([])
    this.#steps.push(steps().at(-1) as RecordedStep)
    this.#open = this.#opened()
  }

  /**
   * Lets the operator's watches hear of each of its writes before it does. Else its cache is behind or not by chance, runs without a fault
   * disagree, and such a bug rings in every plan instead of those that make a cache late. The oldest rule that fires takes a request, so this is
   * called again after a plan has added its own.
   */
  async putWatchesAhead(): Promise<void> {
    const before = this.#ahead
    const { group } = this.environment.operator
    this.#ahead = await this.cluster.chaos.api({ group, resource: foreground, changes: true, hold: 'after', delayMs: answerDelayMs })
    await before?.heal()
  }

  /** Calls `act` once, when the rule has fired. */
  when(rule: RuleHandle, action: () => unknown): void {
    this.#trigger = { rule, action }
  }

  fire(revision = this.recorder.revision, atMs = Date.now()): void {
    const { step = '', text = '' } = this.#spec.plan ?? {}
    this.fired = { step, revision }
    this.#marks.push({ atMs, what: 'fault', text: `The fault: ${text}` })
  }

  async react(): Promise<boolean> {
    // Between two steps it is the next one's fault that is at work.
    const step = (this.#steps.at(-1)?.name === this.#step.name && this.next) || this.#step.name
    if (await this.operator.look(step, this.#spec.reference !== undefined)) return true
    const trigger = this.#trigger
    if (trigger === undefined || (await trigger.rule.hits()) === 0) return false
    this.#trigger = undefined
    await trigger.action()
    return true
  }

  stateText(): string {
    return stateText(this.#runOf(this.#withStep(false)), { reference: this.#spec.reference, ignore: this.environment.options.ignore })
  }

  /** This step in the reference. */
  get #usual(): RecordedStep | undefined {
    return this.#spec.reference?.runs[0]?.steps.find(({ name }) => name === this.#step.name)
  }

  async #wait(patienceMs: number, isOver: Wait['isOver']): Promise<readonly number[]> {
    const usual = this.#usual
    const { isAtRest, silences } = await waitUntilQuiet(this, { isOver, usual, limitMs: stepMsMax + 2 * patienceMs + (usual?.ms ?? 0) })
    this.#open.isAtRest = isAtRest
    this.#open.silenceMs = Math.max(this.#open.silenceMs, ...silences)
    return silences
  }

  /** After a late write it waits only a little longer than that silence, for the next turn of the same timer. */
  async #waitForLateWrites(): Promise<void> {
    const { lateWaitMs } = this.#spec
    if (lateWaitMs === undefined) return
    const silences = await this.#wait(lateWaitMs, (quietMs, ended) => {
      const forMs = ended.length === 0 ? lateWaitMs : 1.2 * Math.max(...ended) + restartPatienceMs
      return ended.length >= lateWritesMax || quietMs >= forMs
    })
    this.lateWrites = silences.length
  }

  #isRight(steps: readonly RecordedStep[]): boolean {
    return isExpected(this.#spec.reference as Reference, this.#runOf(steps)) && this.#unkept().length === 0
  }

  /** An `eventually` is due after the user's last step, and after each other step after which the reference keeps it. */
  #unkept(): readonly { readonly guarantee: string; readonly excerpt: string }[] {
    const { eventually = {}, steps } = this.environment.options
    const unkept = brokenNow(eventually, this.recorder.past.now)
    if (this.#step.name === steps.at(-1)?.name) return unkept
    const isKept = ({ steps }: Run, guarantee: string): boolean => steps[this.#steps.length]?.kept?.includes(guarantee) === true
    return unkept.filter(({ guarantee }) => this.#spec.reference?.runs.every(run => isKept(run, guarantee)))
  }

  #noteBroken(unkept: readonly { readonly guarantee: string; readonly excerpt: string }[]): void {
    for (const broken of [...this.recorder.past.broken, ...unkept])
      if (!this.#broken.has(broken.guarantee)) this.#broken.set(broken.guarantee, { ...broken, step: this.#step.name })
  }

  async #unwatched(): Promise<string[]> {
    const open = await openRequests(this.cluster, { group: this.environment.operator.group })
    return this.watched.filter(resource => !open.some(request => request.verb === 'watch' && resourceOf(request) === resource))
  }

  #push(isUnseen: boolean, unwatched: readonly string[] = []): void {
    const promises = Object.entries(this.environment.options.eventually ?? {})
    const kept = promises.filter(([, promise]) => !promise(this.recorder.past.now)).map(([guarantee]) => guarantee)
    this.#steps.push({ ...(this.#withStep(isUnseen).at(-1) as RecordedStep), kept, unwatched })
    this.#open = this.#opened()
  }

  /** The steps so far, with the open one as it is now. */
  #withStep(isUnseen: boolean): RecordedStep[] {
    const { recorder } = this
    const refusal = this.#refusal ?? (this.#isApplying && !this.#open.isAtRest ? 'the step did not end' : undefined)
    const step: RecordedStep = {
      ...this.#phase(),
      name: this.#step.name,
      role: this.#step.role,
      isUnseen,
      watched: this.watched,
      listedAtAnyVersion: recorder.resources(({ verb, resourceVersion }) => verb === 'list' && resourceVersion === '0'),
      ...(refusal !== undefined && { refusal })
    }
    return [...this.#steps, step]
  }

  #phase(): Phase {
    const { from, beganMs, isAtRest, silenceMs } = this.#open
    return { ...this.recorder.since(from), isAtRest, silenceMs, ms: performance.now() - beganMs }
  }

  #opened(): Open {
    return { from: this.recorder.position, beganMs: performance.now(), isAtRest: true, silenceMs: 0 }
  }

  #runOf(steps: readonly RecordedStep[]): Run {
    const { plan, omitted, patienceMs, isPatient } = this.#spec
    const { fired, deposed } = this
    return {
      ...(plan && { plan }),
      ...(omitted !== undefined && { omitted }),
      ...(isPatient && { isPatient }),
      ...(fired && { fired }),
      ...(deposed && { deposed }),
      steps,
      exits: this.operator.exits,
      broken: [...this.#broken.values()],
      patienceMs,
      log: '',
      secrets: this.recorder.secrets,
      history: this.recorder.history,
      marks: this.#marks.toSorted((a, b) => a.atMs - b.atMs),
      ms: performance.now() - this.#beganMs
    }
  }

  #mark(what: Mark['what'], text: string): void {
    this.#marks.push({ atMs: Date.now(), what, text })
  }
}
