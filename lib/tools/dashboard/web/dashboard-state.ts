// The dashboard's shared state: the cluster history from one source, the displayed time and the selection.
//
// All views show the same time. If `playheadUs` is undefined, they follow the present. Otherwise they are paused or
// replay the recording at `speed`, and a simulated cluster waits meanwhile. A view can also control the time with its
// own `TimeDriver`.

import { computed, type ReadonlySignal, type Signal, signal } from '@preact/signals'
import { type ClockAdvance, ClusterHistory } from '../../../observability/history/cluster/index.js'
import {
  formatDurationUs,
  isRuntimeMessage,
  type Sentence,
  storyOf,
  type WhyAnswer
} from '../../../observability/history/story/index.js'
import type { TraceRecord } from '../../../runtime/trace/index.js'
import type { Action } from '../actions/index.js'
import { findAdjacentSentence, withAdvances } from '../views/index.js'
import { ForkedRuns } from './forked-runs.js'
import { displayedHistory, traceStartMs } from './format-time.js'
import { PageUrl } from './page-url.js'
import { isTourShown } from './tour-state.js'
import {
  type ActionReply,
  type AdvanceResult,
  type DashboardSource,
  type LinkObstacle,
  UnreachableError
} from './trace-source.js'

export interface Selection {
  readonly what: 'machine' | 'actor' | 'object' | 'message'
  /** A machine's name, an actor's address, an object's key or a message's ID, depending on `what`. */
  readonly name: string
}

/** What the Why panel explains. An object is explained as of the displayed time, unless `pinnedUs` is set. */
export type Question =
  | { readonly key: string; readonly title: string; readonly pinnedUs?: number | undefined }
  | { readonly sentence: Sentence; readonly answer?: WhyAnswer }

export interface RunningAdvance {
  readonly byMs: number
  readonly doneMs: number
  readonly isStopping: boolean
}

export interface Notice {
  readonly text: string
  readonly isError: boolean
  /** Whether the notice only says that the cluster does not respond. It is then withdrawn on reconnecting. */
  readonly isOutage?: boolean
  /** The result that replaces this one when the user has resumed time. */
  readonly final?: Promise<Notice> | undefined
}

/**
 * Advances the displayed time by one frame. Given the real time that has elapsed, it returns the new displayed time and
 * whether playback stops there.
 */
export type TimeDriver = (us: number, elapsedMs: number) => { readonly us: number; readonly isOver: boolean }

const spanUsDefault = 2_000_000
const defaultWindowMs = 8000 // By default, the diagrams cover what passes in this much real time.
const spanUsMin = 2000
const spanPaddingFactor = 1.25
const frameMsMax = 100 // The time per frame is capped, so that a tab that was hidden resumes where it left off.
/**
 * A message is recorded only when it arrives. To display messages in flight, the simulation must run this far ahead of
 * the displayed time.
 */
const lookAheadUs = 50_000
const lookAheadUsMin = 2000
const resumeSpeedMin = 0.05

const forkKeptNotice: Notice = { text: 'Nothing was done, because you kept the fork.', isError: true }

const simulatedAdvance = (sinceUs: number, untilUs: number): ClockAdvance => ({
  sinceUs,
  untilUs,
  byUs: untilUs - sinceUs + 1
})

const describeAdvanceResult = ({ doneMs }: AdvanceResult): Notice => ({
  text: `The clock has advanced by ${formatDurationUs(doneMs * 1000)}.`,
  isError: false
})

export const noticeOfError = (error: unknown): Notice => ({
  text: error instanceof Error ? error.message : String(error),
  isError: true,
  isOutage: error instanceof UnreachableError
})

export class DashboardState {
  readonly history = new ClusterHistory()
  readonly source: DashboardSource
  /**
   * A counter that increases, at most once per frame, when the cluster history changes. Components read it in order to
   * re-render.
   */
  readonly historyVersion: Signal<number> = signal(0)
  /** The time at which playback is paused or replaying, or undefined while following the present. */
  readonly playheadUs: Signal<number | undefined> = signal(undefined)
  readonly displayedUs: ReadonlySignal<number>
  /** The length of the period before the displayed time that the diagrams cover. */
  readonly spanUs: Signal<number> = signal(spanUsDefault)
  readonly selection: Signal<Selection | undefined> = signal(undefined)
  readonly question: Signal<Question | undefined> = signal(undefined)
  /** The answer that the Why panel shows. The message diagram dims whatever is not part of it. */
  readonly answer: Signal<WhyAnswer | undefined> = signal(undefined)
  readonly isHelpOpen: Signal<boolean> = signal(false)
  /**
   * The name of the selected view. For the value "stage", a phone displays only the machine list, and a larger screen
   * adds the first view beside it.
   */
  readonly view: Signal<string> = signal('stage')
  /** How the diagram of a user's system spaces its messages. */
  readonly spacing: Signal<'time' | 'order'> = signal('time')
  /** The playback speed as a multiple of real time. 0 means paused. */
  readonly speed: Signal<number> = signal(1)
  /** If set, this function advances the displayed time instead of `speed`. */
  readonly timeDriver: Signal<TimeDriver | undefined> = signal(undefined)
  /**
   * The furthest time displayed so far, while the simulation runs ahead of the dashboard. The user sees this time as
   * the present.
   */
  readonly furthestDisplayedUs: Signal<number | undefined> = signal(undefined)
  /** Whether the simulation is replaying up to the displayed time in order to continue from there. */
  readonly isReplaying: Signal<boolean> = signal(false)
  /** The result of the last action, or the reason why the source has ended. */
  readonly notice: Signal<Notice | undefined> = signal(undefined)
  readonly hasEnded: Signal<boolean> = signal(false)
  /** See `SourceListener.lagChanged`. */
  readonly lagMs: Signal<number | undefined> = signal(undefined)
  /** Setting this replaces the current source with another one. */
  readonly nextSource: Signal<DashboardSource | undefined> = signal(undefined)
  /** The advance of the clock that this page has started, until it is over. */
  readonly runningAdvance: Signal<RunningAdvance | undefined> = signal(undefined)
  readonly forks: ForkedRuns
  readonly url: PageUrl | undefined
  /** The periods that the user had a simulation run through. Its clock takes no steps, so they leave no records. */
  #simulatedAdvances: readonly ClockAdvance[] = []
  #isRedrawScheduled = false
  #followSpeed = 1 // The speed at which the dashboard last followed the present.
  #requestedUntilUs = 0 // The time up to which the simulation was last asked to run.
  #pendingActions: Promise<unknown> = Promise.resolve()
  #frame = 0
  #frameMs = 0
  #autoSpanUs = spanUsDefault

  constructor(source: DashboardSource) {
    this.source = source
    if (source.view !== undefined) this.view.value = source.view
    if (source.spanUs !== undefined) this.spanUs.value = source.spanUs
    this.forks = new ForkedRuns(source.runs, this.history, {
      hold: () => this.#hold(),
      showRun: (us, replace) => this.#showRun(us, replace)
    })
    if (source.linkTo !== undefined) this.url = new PageUrl(() => this.#currentLink(), source.runs)
    this.displayedUs = computed(() => this.playheadUs.value ?? this.#newestUs(this.historyVersion.value))
  }

  start(): void {
    displayedHistory.value = this.history
    this.url?.start()
    this.source.start({
      records: received => {
        const records = this.#selectShown(received)
        traceStartMs.value = this.source.startedMs
        this.history.add(records)
        if (this.source.isSystem === true && records.some(({ what }) => what === 'verdict')) this.#showFailure()
        this.#scheduleRedraw()
      },
      reached: us => {
        this.history.advanceTo(us)
        this.#scheduleRedraw()
      },
      otherAdvanced: (received, us) => {
        this.forks.addToOther(this.#selectShown(received), us)
        this.#scheduleRedraw()
      },
      arrived: us => {
        if (this.playheadUs.value === undefined) this.seekTo(us)
      },
      actionsChanged: () => this.url?.handleActions(),
      rewound: (us, replayedUntilUs) => this.#rewind(us, replayedUntilUs),
      restarted: us => {
        this.follow()
        this.#rewind(-1)
        this.history.startAt(us)
      },
      reconnected: () => {
        if (this.notice.value?.isOutage === true) this.notice.value = undefined
      },
      backfilled: history => {
        this.history.replaceWith(history)
        this.#scheduleRedraw()
      },
      lagChanged: ms => {
        this.lagMs.value = ms
      },
      speedChanged: speed => {
        this.#followSpeed = speed
        if (this.playheadUs.value !== undefined) return
        this.speed.value = speed
        this.#adaptSpanToSpeed(speed)
      },
      statusChanged: text => {
        this.notice.value = text === '' ? undefined : { text, isError: false }
      },
      ended: reason => {
        this.hasEnded.value = true
        this.speed.value = 0
        this.#fitSpan()
        if (reason !== '') this.notice.value = { text: reason, isError: true }
        if (this.source.atUs !== undefined) this.seekTo(this.source.atUs)
        this.#scheduleRedraw()
      }
    })
  }

  #selectShown(records: readonly TraceRecord[]): readonly TraceRecord[] {
    return this.source.isSystem === true ? records.filter(record => !isRuntimeMessage(record)) : records
  }

  #showFailure(): void {
    this.spacing.value = 'order'
    this.view.value = 'messages'
  }

  #rewind(us: number, replayedUntilUs = us): void {
    this.history.truncate(us)
    this.#simulatedAdvances = this.#simulatedAdvances
      .filter(({ sinceUs }) => sinceUs < replayedUntilUs)
      .map(({ sinceUs, untilUs }) => simulatedAdvance(sinceUs, Math.min(untilUs, replayedUntilUs)))
    const question = this.question.value
    const askedUs = question !== undefined && 'sentence' in question ? question.sentence.atUs : question?.pinnedUs
    if (askedUs !== undefined && askedUs > us) this.question.value = undefined
    if (!this.isReplaying.value) {
      this.playheadUs.value = undefined
      this.furthestDisplayedUs.value = undefined
    }
    this.#requestedUntilUs = 0
    this.#scheduleRedraw()
  }

  /** Shrinks the span so that a short recording fills the diagrams. A run may last only microseconds. */
  #fitSpan(): void {
    const { sinceUs, untilUs } = this.history
    if (untilUs > sinceUs) this.spanUs.value = Math.min(this.spanUs.value, untilUs - sinceUs)
  }

  stop(): void {
    cancelAnimationFrame(this.#frame)
    this.url?.stop()
    this.source.stop?.()
  }

  /** The advances of the clock that the retained history reaches. */
  get advances(): readonly ClockAdvance[] {
    return this.#allAdvances.filter(({ untilUs }) => untilUs >= this.history.sinceUs)
  }

  get #allAdvances(): readonly ClockAdvance[] {
    return this.source.timeControl === undefined ? this.history.time.advances : this.#simulatedAdvances
  }

  /** Returns the sentences of the event list. */
  sentences(): readonly Sentence[] {
    return withAdvances(storyOf(this.history), this.#allAdvances)
  }

  showView(view: string): void {
    this.view.value = view
  }

  select(what: Selection['what'], name: string): void {
    const now = this.selection.value
    this.selection.value = now?.what === what && now.name === name ? undefined : { what, name }
  }

  /**
   * Pauses at the given time, or follows the present if that time is at or after the end of the recording. If `sinceUs`
   * is provided, the span is adjusted to include it.
   */
  seekTo(us: number, sinceUs?: number): void {
    if (sinceUs !== undefined) this.#setAutoSpan(Math.max(spanUsMin, (us - sinceUs) * spanPaddingFactor))
    if (us >= this.history.untilUs) return this.follow()
    this.#pauseAt(us)
  }

  /**
   * Pauses at the given time, even if it is the present, and runs the simulation ahead to record the messages in
   * flight.
   */
  pauseAt(us = this.displayedUs.value): void {
    if (this.playheadUs.value === undefined && this.source.timeControl !== undefined)
      this.furthestDisplayedUs.value = us
    this.#pauseAt(us)
    if (this.#followSpeed > 0) this.#followSpeed = Math.max(resumeSpeedMin, this.#followSpeed)
    this.#lookAhead(us)
  }

  /** Lets the driver control the displayed time, until it finishes or the user seeks or changes the speed. */
  startTimeDriver(driver: TimeDriver): void {
    this.pauseAt()
    this.timeDriver.value = driver
    cancelAnimationFrame(this.#frame)
    this.#frameMs = performance.now()
    this.#frame = requestAnimationFrame(this.#handleFrame)
  }

  /**
   * Stops the time driver and resumes the previous speed. A minimum speed avoids returning to the extreme slow motion
   * of an election.
   */
  stopTimeDriver(): void {
    if (this.timeDriver.value === undefined) return
    this.setSpeed(this.source.timeControl === undefined ? 1 : Math.max(resumeSpeedMin, this.#followSpeed))
  }

  /** Moves to the next or previous event. */
  step(direction: 1 | -1): void {
    const next = findAdjacentSentence(this.sentences(), this.displayedUs.value, direction)
    if (next !== undefined) this.seekTo(next.atUs, next.sinceUs)
    else if (direction > 0) this.follow()
  }

  /** Returns to the present and resumes the previous speed. */
  follow(): void {
    if (this.playheadUs.value === undefined) return
    if (this.timeDriver.value !== undefined) this.#followSpeed = Math.max(resumeSpeedMin, this.#followSpeed)
    this.timeDriver.value = undefined
    this.furthestDisplayedUs.value = undefined
    this.speed.value = this.hasEnded.value ? 0 : this.#followSpeed
    this.#adaptSpanToSpeed(this.#followSpeed)
    this.playheadUs.value = undefined
    this.source.timeControl?.setSpeed(this.speed.value)
  }

  /**
   * Sets the speed of the simulation if the dashboard is following one. Otherwise it sets the speed at which the
   * recording is replayed.
   */
  setSpeed(requested: number): void {
    const isAtEnd = this.playheadUs.value === undefined
    // Playback cannot run ahead of a live cluster.
    const speed = isAtEnd && this.#isLive ? Math.min(1, requested) : requested
    this.timeDriver.value = undefined
    this.speed.value = speed
    this.#adaptSpanToSpeed(speed)
    if (isAtEnd && this.source.timeControl !== undefined) {
      this.#followSpeed = speed
      return this.source.timeControl.setSpeed(speed)
    }
    if (isAtEnd && this.hasEnded.value) this.playheadUs.value = this.history.sinceUs
    else if (isAtEnd && speed < 1) this.playheadUs.value = this.history.untilUs
    cancelAnimationFrame(this.#frame)
    this.#frameMs = performance.now()
    if (speed > 0 && this.playheadUs.value !== undefined) this.#frame = requestAnimationFrame(this.#handleFrame)
  }

  /**
   * Performs a user's action. A simulation performs it at the displayed time, and forks if that is in the past. A
   * running cluster performs it in the present.
   */
  async perform(action: Action): Promise<void> {
    const { source } = this
    const { timeControl } = source
    if (source.perform === undefined) return
    // The Raft view stays paused after a fault, so that the user can step through its effects. It does not stay paused
    // after an object action, which causes too many writes to step through.
    const isInRing = this.view.value === 'raft' && this.playheadUs.value !== undefined && this.speed.value === 0
    if (timeControl !== undefined && isInRing && 'targets' in action) return this.performAtDisplayedTime([action])
    await this.#actAtDisplayedTime(this.#needsForkToAct, async () => {
      this.#continueFromDisplayedTime()
      this.notice.value = await this.#runAction(action)
    })
  }

  /**
   * Performs the actions in a simulation at the displayed time, and stays paused there. Only errors are reported to the
   * user.
   */
  performAtDisplayedTime(actions: readonly Action[]): Promise<void> {
    return this.#actAtDisplayedTime(this.#needsForkToAct, () => this.#performPaused(actions))
  }

  #performPaused(actions: readonly Action[]): Promise<void> {
    const us = this.displayedUs.value
    if (this.playheadUs.value === undefined) this.#pauseAt(us)
    this.furthestDisplayedUs.value = us
    this.isReplaying.value = true
    const done = this.#pendingActions.then(async () => {
      this.source.timeControl?.continueFrom(us)
      for (const action of actions) {
        const notice = await this.#runAction(action)
        if (notice.isError) this.notice.value = notice
      }
      if (this.#pendingActions !== done) return
      this.isReplaying.value = false
      if (this.playheadUs.value === undefined) return
      this.furthestDisplayedUs.value = us
      this.#lookAhead(us)
    })
    this.#pendingActions = done
    return done
  }

  /** Lets time pass. As with any action, a simulation continues from the displayed time. */
  async advanceClock(byMs: number): Promise<void> {
    if (this.runningAdvance.value !== undefined) return
    // Without later actions, the same future follows again.
    const needsFork = this.playheadUs.value !== undefined && this.#hasLaterActions
    await this.#actAtDisplayedTime(needsFork, () => this.#advance(byMs))
  }

  async #advance(byMs: number): Promise<void> {
    const { source, runningAdvance } = this
    if (source.advanceClock === undefined) return
    const fromUs = this.#shownUs
    this.#continueFromDisplayedTime()
    this.notice.value = undefined
    runningAdvance.value = { byMs, doneMs: 0, isStopping: false }
    try {
      const result = await source.advanceClock(byMs, doneMs => {
        const isStopping = runningAdvance.value?.isStopping === true
        runningAdvance.value = { byMs, doneMs, isStopping }
        return !isStopping
      })
      this.notice.value ??= describeAdvanceResult(result)
      if (source.timeControl !== undefined) this.#finishSimulatedAdvance(fromUs, fromUs + result.doneMs * 1000)
    } catch (error) {
      this.notice.value = { ...noticeOfError(error), text: `The clock stopped advancing: ${(error as Error).message}` }
    } finally {
      runningAdvance.value = undefined
    }
  }

  async #actAtDisplayedTime(needsFork: boolean, act: () => Promise<void>): Promise<void> {
    if (!needsFork) return act()
    if (!(await this.forks.fork(act))) this.notice.value = forkKeptNotice
  }

  /** The tour goes back on purpose, and needs a second run only to keep what the user has done. */
  get #needsForkToAct(): boolean {
    if (this.source.runs === undefined) return false
    const isInPast = this.#shownUs < (this.furthestDisplayedUs.value ?? this.history.untilUs)
    return this.#hasLaterActions || (isInPast && !isTourShown(this.view.value))
  }

  get #hasLaterActions(): boolean {
    return this.source.runs?.shown.hasActionsAfter(this.playheadUs.value) === true
  }

  #continueFromDisplayedTime(): void {
    const heldUs = this.playheadUs.value
    this.follow()
    if (heldUs !== undefined) this.source.timeControl?.continueFrom(heldUs)
  }

  #hold(): number | undefined {
    const heldUs = this.playheadUs.value
    if (heldUs !== undefined) this.#pauseAt(heldUs)
    return heldUs
  }

  #showRun(us: number, replace: () => void): void {
    this.#pauseAt(us)
    replace()
    const { untilUs } = this.history
    this.#pauseAt(Math.min(us, untilUs))
    this.furthestDisplayedUs.value = us >= untilUs ? untilUs : undefined
    this.#requestedUntilUs = 0
    this.notice.value = undefined
    // Sentences and messages belong to one run.
    if ('sentence' in (this.question.value ?? {})) this.question.value = undefined
    if (this.selection.value?.what === 'message') this.selection.value = undefined
    this.historyVersion.value++
  }

  stopAdvance(): void {
    const running = this.runningAdvance.value
    if (running !== undefined) this.runningAdvance.value = { ...running, isStopping: true }
  }

  #finishSimulatedAdvance(fromUs: number, toUs: number): void {
    // The user may have rewound the run meanwhile.
    const untilUs = Math.min(toUs, this.history.untilUs)
    if (untilUs > fromUs) this.#simulatedAdvances = [...this.#simulatedAdvances, simulatedAdvance(fromUs + 1, untilUs)]
    this.#scheduleRedraw()
    const speed = this.speed.value
    if (this.playheadUs.value === undefined && speed > 0) this.setSpeed(Math.max(resumeSpeedMin, speed))
  }

  async #runAction(action: Action): Promise<Notice> {
    try {
      const reply = await this.source.perform?.(action)
      return { text: reply?.text ?? '', isError: false, final: reply?.final && this.#awaitFinal(reply.final) }
    } catch (error) {
      return noticeOfError(error)
    }
  }

  /** Several results can arrive together when time resumes, so a success does not replace an error. */
  async #awaitFinal(final: Promise<ActionReply>): Promise<Notice> {
    const notice = await final.then(({ text }) => ({ text, isError: false }), noticeOfError)
    const shown = this.notice.value
    if (shown?.isError !== true) this.notice.value = notice
    else if (notice.isError && notice.text !== shown.text)
      this.notice.value = { text: `${shown.text} ${notice.text}`, isError: true }
    return notice
  }

  #pauseAt(us: number): void {
    if (this.playheadUs.value === undefined) this.#followSpeed = this.speed.value
    this.timeDriver.value = undefined
    this.playheadUs.value = Math.max(this.history.sinceUs, Math.round(us))
    this.speed.value = 0
    this.source.timeControl?.setSpeed(0)
  }

  /** Runs the simulation ahead if necessary, and returns whether enough has been recorded after the given time. */
  #lookAhead(us: number): boolean {
    const { timeControl } = this.source
    if (timeControl === undefined || this.hasEnded.value) return true
    if (this.isReplaying.value) return false
    if (Math.max(this.#requestedUntilUs, this.history.untilUs) < us + 2 * lookAheadUs) {
      this.#requestedUntilUs = Math.round(us) + 3 * lookAheadUs
      timeControl.playUntil(this.#requestedUntilUs)
    }
    return this.history.untilUs >= us + lookAheadUsMin
  }

  #advanceWithDriver(driver: TimeDriver, heldUs: number, elapsedMs: number): void {
    const { us, isOver } = this.#lookAhead(heldUs) ? driver(heldUs, elapsedMs) : { us: heldUs, isOver: false }
    const { untilUs } = this.history
    this.playheadUs.value = Math.min(us, untilUs)
    if (this.furthestDisplayedUs.value !== undefined)
      this.furthestDisplayedUs.value = Math.max(this.furthestDisplayedUs.value, this.playheadUs.value)
    if (isOver || (us >= untilUs && this.hasEnded.value)) this.timeDriver.value = undefined
    else this.#frame = requestAnimationFrame(this.#handleFrame)
  }

  readonly #handleFrame = (nowMs: number): void => {
    const heldUs = this.playheadUs.value
    const elapsedMs = Math.min(frameMsMax, Math.max(0, nowMs - this.#frameMs))
    this.#frameMs = nowMs
    if (heldUs !== undefined && this.timeDriver.value !== undefined)
      return this.#advanceWithDriver(this.timeDriver.value, heldUs, elapsedMs)
    if (heldUs === undefined || this.speed.value === 0) return
    const us = Math.round(heldUs + elapsedMs * 1000 * this.speed.value)
    const { untilUs } = this.history
    // Slow motion does not switch to following a live cluster, because it would fall behind again immediately.
    const isSlower = this.#isLive && this.speed.value < 1
    if (us >= untilUs && !isSlower) return this.#handleCaughtUp()
    this.playheadUs.value = Math.min(us, untilUs)
    this.#frame = requestAnimationFrame(this.#handleFrame)
  }

  /** Whether the source is a running cluster, whose time the dashboard cannot control. */
  get #isLive(): boolean {
    return this.source.timeControl === undefined && !this.hasEnded.value
  }

  /** Follows the present once the replay has caught up. A simulation continues at the speed of the replay. */
  #handleCaughtUp(): void {
    this.#followSpeed = this.source.timeControl === undefined ? 1 : this.speed.value
    this.follow()
  }

  /** Scales the span with the playback speed, unless the user has chosen a span. */
  #adaptSpanToSpeed(speed: number): void {
    if (speed > 0 && this.spanUs.value === this.#autoSpanUs)
      this.#setAutoSpan(Math.min(10, speed) * defaultWindowMs * 1000)
  }

  #setAutoSpan(spanUs: number): void {
    this.#autoSpanUs = Math.round(spanUs)
    this.spanUs.value = this.#autoSpanUs
  }

  #currentLink(): string | LinkObstacle | undefined {
    return this.source.linkTo?.(Math.round(this.#shownUs), Math.round(this.spanUs.value), this.view.value)
  }

  /** Unlike `displayedUs`, this does not lag behind until the next frame. */
  get #shownUs(): number {
    return this.playheadUs.value ?? this.history.untilUs
  }

  #newestUs(_changes: number): number {
    return this.history.untilUs
  }

  // Triggers at most one redraw per frame, however many records arrive.
  #scheduleRedraw(): void {
    if (this.#isRedrawScheduled) return
    this.#isRedrawScheduled = true
    requestAnimationFrame(() => {
      this.#isRedrawScheduled = false
      this.historyVersion.value++
    })
  }
}
