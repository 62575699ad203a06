// The dashboard's shared state: the cluster history from one source, the displayed time and the selection.
//
// All views show the same time. If `heldUs` is undefined, they follow the present. Otherwise they are paused or replay
// the recording at `speed`, and a simulated cluster waits meanwhile. A view can also control the time with its own
// `Course`.

import { computed, type ReadonlySignal, type Signal, signal } from '@preact/signals'
import type { Action } from '../actions/index.js'
import { Chronicle } from '../cluster-history/index.js'
import { isOfRuntime, Story, sentenceBeside } from '../views/index.js'
import { beganMs } from './clock.js'
import type { Source } from './source.js'
import { tourProgress } from './tour-state.js'

export interface Selection {
  readonly what: 'machine' | 'actor' | 'object' | 'message'
  /** A machine's name, an actor's address, an object's key or a message's ID, depending on `what`. */
  readonly name: string
}

export interface Notice {
  readonly text: string
  readonly isBad: boolean
}

/**
 * Advances the displayed time by one frame. Given the real time that has elapsed, it returns the new displayed time and
 * whether playback stops there.
 */
export type Course = (us: number, passedMs: number) => { readonly us: number; readonly isOver: boolean }

const spanUsDefault = 2_000_000
const seenMs = 8000 // By default, the diagrams cover what passes in this much real time.
const linkMs = 1000
const spanUsMin = 2000
const roomy = 1.25
const frameMsMax = 100 // The time per frame is capped, so that a tab that was hidden resumes where it left off.
/**
 * A message is recorded only when it arrives. To display messages in flight, the simulation must run this far ahead of
 * the displayed time.
 */
const leadUs = 50_000
const leadUsMin = 2000
const speedAfterCourseMin = 0.05

export class Play {
  readonly chronicle = new Chronicle()
  readonly story = new Story(this.chronicle)
  readonly source: Source
  /** A counter that increases, at most once per frame, when the cluster history changes. Components read it in order to re-render. */
  readonly changes: Signal<number> = signal(0)
  /** The time at which playback is paused or replaying, or undefined while following the present. */
  readonly heldUs: Signal<number | undefined> = signal(undefined)
  readonly momentUs: ReadonlySignal<number>
  /** The length of the period before the displayed time that the diagrams cover. */
  readonly spanUs: Signal<number> = signal(spanUsDefault)
  readonly selection: Signal<Selection | undefined> = signal(undefined)
  /** The text in the manifest editor, or undefined if the editor is closed. */
  readonly draft: Signal<string | undefined> = signal(undefined)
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
  readonly course: Signal<Course | undefined> = signal(undefined)
  /** The furthest time displayed so far, while the simulation runs ahead of the dashboard. The user sees this time as the present. */
  readonly frontUs: Signal<number | undefined> = signal(undefined)
  /** Whether the simulation is replaying up to the displayed time in order to continue from there. */
  readonly isReplaying: Signal<boolean> = signal(false)
  /** The result of the last action, or the reason why the source has ended. */
  readonly notice: Signal<Notice | undefined> = signal(undefined)
  readonly isOver: Signal<boolean> = signal(false)
  /** See `SourceListener.lagged`. */
  readonly lagMs: Signal<number | undefined> = signal(undefined)
  /** Setting this replaces the current source with another one. */
  readonly successor: Signal<Source | undefined> = signal(undefined)
  #isDue = false
  #speedBefore = 1 // The speed at which the dashboard last followed the present.
  #askedUs = 0 // The time up to which the simulation was last asked to run.
  #acting: Promise<unknown> = Promise.resolve()
  #frame = 0
  #frameMs = 0
  #spanOfPaceUs = spanUsDefault
  #linkTimer: ReturnType<typeof setInterval> | undefined

  constructor(source: Source) {
    this.source = source
    if (source.view !== undefined) this.view.value = source.view
    if (source.spanUs !== undefined) this.spanUs.value = source.spanUs
    this.momentUs = computed(() => this.heldUs.value ?? this.#newestUs(this.changes.value))
  }

  start(): void {
    if (this.source.linkTo !== undefined) this.#linkTimer = setInterval(() => this.#link(), linkMs)
    this.source.start({
      records: told => {
        const records = this.source.isSystem === true ? told.filter(record => !isOfRuntime(record)) : told
        beganMs.value = this.source.beganMs
        this.chronicle.add(records)
        this.story.add(records)
        if (this.source.isSystem === true && records.some(({ what }) => what === 'verdict')) this.#showFailure()
        this.#changed()
      },
      reached: us => {
        this.chronicle.reach(us)
        this.#changed()
      },
      rewound: us => this.#rewind(us),
      restarted: us => {
        this.follow()
        this.#rewind(-1)
        this.chronicle.startAt(us)
      },
      backfilled: story => {
        this.story.adopt(story)
        this.#changed()
      },
      lagged: ms => {
        this.lagMs.value = ms
      },
      paced: speed => {
        this.#speedBefore = speed
        if (this.heldUs.value !== undefined) return
        this.speed.value = speed
        this.#look(speed)
      },
      told: text => {
        this.notice.value = text === '' ? undefined : { text, isBad: false }
      },
      ended: reason => {
        this.isOver.value = true
        this.speed.value = 0
        this.#fit()
        if (reason !== '') this.notice.value = { text: reason, isBad: true }
        if (this.source.atUs !== undefined) this.lookAt(this.source.atUs)
        this.#changed()
      }
    })
  }

  #showFailure(): void {
    this.spacing.value = 'order'
    this.view.value = 'messages'
  }

  #rewind(us: number): void {
    this.chronicle.truncate(us)
    this.story.truncate(us)
    if (!this.isReplaying.value) this.heldUs.value = undefined
    this.#askedUs = 0
    this.#changed()
  }

  /** Shrinks the span so that a short recording fills the diagrams. A run may last only microseconds. */
  #fit(): void {
    const { sinceUs, untilUs } = this.chronicle
    if (untilUs > sinceUs) this.spanUs.value = Math.min(this.spanUs.value, untilUs - sinceUs)
  }

  stop(): void {
    cancelAnimationFrame(this.#frame)
    clearInterval(this.#linkTimer)
    this.source.stop?.()
  }

  show(view: string): void {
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
  lookAt(us: number, sinceUs?: number): void {
    if (sinceUs !== undefined) this.#show(Math.max(spanUsMin, (us - sinceUs) * roomy))
    if (us >= this.chronicle.untilUs) return this.follow()
    this.#hold(us)
  }

  /** Pauses at the given time, even if it is the present, and runs the simulation ahead to record the messages in flight. */
  hold(us = this.momentUs.value): void {
    if (this.heldUs.value === undefined && this.source.pace !== undefined) this.frontUs.value = us
    this.#hold(us)
    if (this.#speedBefore > 0) this.#speedBefore = Math.max(speedAfterCourseMin, this.#speedBefore)
    this.#lookAhead(us)
  }

  /** Lets the driver control the displayed time, until it finishes or the user seeks or changes the speed. */
  steer(course: Course): void {
    this.hold()
    this.course.value = course
    cancelAnimationFrame(this.#frame)
    this.#frameMs = performance.now()
    this.#frame = requestAnimationFrame(this.#goOn)
  }

  /**
   * Stops the time driver and resumes the previous speed. A minimum speed avoids returning to the extreme slow motion
   * of an election.
   */
  letGo(): void {
    if (this.course.value === undefined) return
    this.setSpeed(this.source.pace === undefined ? 1 : Math.max(speedAfterCourseMin, this.#speedBefore))
  }

  /** Moves to the next or previous event. */
  step(direction: 1 | -1): void {
    const next = sentenceBeside(this.story.sentences(), this.momentUs.value, direction)
    if (next !== undefined) this.lookAt(next.atUs, next.sinceUs)
    else if (direction > 0) this.follow()
  }

  /** Returns to the present and resumes the previous speed. */
  follow(): void {
    if (this.heldUs.value === undefined) return
    if (this.course.value !== undefined) this.#speedBefore = Math.max(speedAfterCourseMin, this.#speedBefore)
    this.course.value = undefined
    this.frontUs.value = undefined
    this.speed.value = this.isOver.value ? 0 : this.#speedBefore
    this.#look(this.#speedBefore)
    this.heldUs.value = undefined
    this.source.pace?.setSpeed(this.speed.value)
  }

  /**
   * Sets the speed of the simulation if the dashboard is following one. Otherwise it sets the speed at which the
   * recording is replayed.
   */
  setSpeed(wished: number): void {
    const isAtEnd = this.heldUs.value === undefined
    const speed = isAtEnd && this.#isLive ? Math.min(1, wished) : wished // Playback cannot run ahead of a live cluster.
    this.course.value = undefined
    this.speed.value = speed
    this.#look(speed)
    if (isAtEnd && this.source.pace !== undefined) {
      this.#speedBefore = speed
      return this.source.pace.setSpeed(speed)
    }
    if (isAtEnd && this.isOver.value) this.heldUs.value = this.chronicle.sinceUs
    else if (isAtEnd && speed < 1) this.heldUs.value = this.chronicle.untilUs
    cancelAnimationFrame(this.#frame)
    this.#frameMs = performance.now()
    if (speed > 0 && this.heldUs.value !== undefined) this.#frame = requestAnimationFrame(this.#goOn)
  }

  /** A simulation continues from the displayed time. A running cluster performs the action now. */
  async perform(action: Action): Promise<void> {
    const { source } = this
    const { pace } = source
    if (source.perform === undefined) return
    // The Raft view stays paused after a fault, so that the user can step through its effects. Applying objects causes
    // too many writes for that.
    const isInRing = this.view.value === 'raft' && this.heldUs.value !== undefined && this.speed.value === 0
    if (pace !== undefined && isInRing && 'targets' in action) return this.performHere([action])
    const { value: heldUs } = this.heldUs
    this.follow()
    if (heldUs !== undefined) pace?.goOnFrom(heldUs)
    this.notice.value = await this.#answerTo(action)
  }

  /** Performs the actions in a simulation at the displayed time, and stays paused there. Only errors are reported to the user. */
  performHere(actions: readonly Action[]): Promise<void> {
    const us = this.momentUs.value
    if (this.heldUs.value === undefined) this.#hold(us)
    this.isReplaying.value = true
    const done = this.#acting.then(async () => {
      this.source.pace?.goOnFrom(us)
      for (const action of actions) {
        const notice = await this.#answerTo(action)
        if (notice.isBad) this.notice.value = notice
      }
      if (this.#acting !== done) return
      this.isReplaying.value = false
      if (this.heldUs.value === undefined) return
      this.frontUs.value = us
      this.#lookAhead(us)
    })
    this.#acting = done
    return done
  }

  async #answerTo(action: Action): Promise<Notice> {
    try {
      return { text: (await this.source.perform?.(action)) ?? '', isBad: false }
    } catch (error) {
      return { text: error instanceof Error ? error.message : String(error), isBad: true }
    }
  }

  #hold(us: number): void {
    if (this.heldUs.value === undefined) this.#speedBefore = this.speed.value
    this.course.value = undefined
    this.heldUs.value = Math.max(this.chronicle.sinceUs, Math.round(us))
    this.speed.value = 0
    this.source.pace?.setSpeed(0)
  }

  /** Runs the simulation ahead if necessary, and returns whether enough has been recorded after the given time. */
  #lookAhead(us: number): boolean {
    const { pace } = this.source
    if (pace === undefined || this.isOver.value) return true
    if (this.isReplaying.value) return false
    if (Math.max(this.#askedUs, this.chronicle.untilUs) < us + 2 * leadUs) {
      this.#askedUs = Math.round(us) + 3 * leadUs
      pace.playUntil(this.#askedUs)
    }
    return this.chronicle.untilUs >= us + leadUsMin
  }

  #followCourse(course: Course, heldUs: number, passedMs: number): void {
    const { us, isOver } = this.#lookAhead(heldUs) ? course(heldUs, passedMs) : { us: heldUs, isOver: false }
    const { untilUs } = this.chronicle
    this.heldUs.value = Math.min(us, untilUs)
    if (this.frontUs.value !== undefined) this.frontUs.value = Math.max(this.frontUs.value, this.heldUs.value)
    if (isOver || (us >= untilUs && this.isOver.value)) this.course.value = undefined
    else this.#frame = requestAnimationFrame(this.#goOn)
  }

  readonly #goOn = (nowMs: number): void => {
    const heldUs = this.heldUs.value
    const passedMs = Math.min(frameMsMax, Math.max(0, nowMs - this.#frameMs))
    this.#frameMs = nowMs
    if (heldUs !== undefined && this.course.value !== undefined) return this.#followCourse(this.course.value, heldUs, passedMs)
    if (heldUs === undefined || this.speed.value === 0) return
    const us = Math.round(heldUs + passedMs * 1000 * this.speed.value)
    const { untilUs } = this.chronicle
    // Slow motion does not switch to following a live cluster, because it would fall behind again immediately.
    const isSlower = this.#isLive && this.speed.value < 1
    if (us >= untilUs && !isSlower) return this.#arrived()
    this.heldUs.value = Math.min(us, untilUs)
    this.#frame = requestAnimationFrame(this.#goOn)
  }

  /** Whether the source is a running cluster, whose time the dashboard cannot control. */
  get #isLive(): boolean {
    return this.source.pace === undefined && !this.isOver.value
  }

  /** Follows the present once the replay has caught up. A simulation continues at the speed of the replay. */
  #arrived(): void {
    this.#speedBefore = this.source.pace === undefined ? 1 : this.speed.value
    this.follow()
  }

  /** Scales the span with the playback speed, unless the user has chosen a span. */
  #look(speed: number): void {
    if (speed > 0 && this.spanUs.value === this.#spanOfPaceUs) this.#show(Math.min(10, speed) * seenMs * 1000)
  }

  #show(spanUs: number): void {
    this.#spanOfPaceUs = Math.round(spanUs)
    this.spanUs.value = this.#spanOfPaceUs
  }

  /**
   * Updates the URL so that it restores the current display. This runs on a timer, because browsers limit how often the
   * URL may change.
   */
  #link(): void {
    const link = this.source.linkTo?.(Math.round(this.momentUs.value), Math.round(this.spanUs.value), this.view.value)
    // Leave the URL unchanged, so that a reload restarts the tour.
    if (tourProgress.value !== undefined && link?.includes('deeds=') !== true) return
    if (link !== undefined && `#${link}` !== location.hash) history.replaceState(null, '', `#${link}`)
  }

  #newestUs(_changes: number): number {
    return this.chronicle.untilUs
  }

  // Triggers at most one redraw per frame, however many records arrive.
  #changed(): void {
    if (this.#isDue) return
    this.#isDue = true
    requestAnimationFrame(() => {
      this.#isDue = false
      this.changes.value++
    })
  }
}
