// The dashboard's shared state: one source's chronicle, the displayed time and the selection.
//
// All views show the same time. If `heldUs` is undefined, they follow the present. Otherwise they are paused or replay the recording at
// `speed`, and a simulated cluster waits meanwhile. A view can also drive the time with its own `course`.

import { computed, type ReadonlySignal, type Signal, signal } from '@preact/signals'
import type { Action } from '../actions/index.js'
import { Chronicle } from '../cluster-history/index.js'
import { isOfRuntime, Story, sentenceBeside } from '../views/index.js'
import { beganMs } from './clock.js'
import type { Source } from './source.js'
import { tourProgress } from './tour-state.js'

export interface Selection {
  readonly what: 'machine' | 'actor' | 'object' | 'message'
  /** A machine's name, an actor's address, an object's key, a message's id. */
  readonly name: string
}

export interface Notice {
  readonly text: string
  readonly isBad: boolean
}

/** Where the moment is after so much of our time, and whether it stays there. */
export type Course = (us: number, passedMs: number) => { readonly us: number; readonly isOver: boolean }

const spanUsDefault = 2_000_000
const seenMs = 8000 // By default, the diagrams cover what passes in this much real time.
const linkMs = 1000
const spanUsMin = 2000
const roomy = 1.25
const frameMsMax = 100 // A tab that was hidden goes on where it stood.
/** A message is recorded when it arrives: who shows those that are under way needs a cluster that is so far ahead. */
const leadUs = 50_000
const leadUsMin = 2000
const speedAfterCourseMin = 0.05

export class Play {
  readonly chronicle = new Chronicle()
  readonly story = new Story(this.chronicle)
  readonly source: Source
  /** Grows when the chronicle has changed, once a frame at most: who reads it is drawn again. */
  readonly changes: Signal<number> = signal(0)
  /** The moment that is looked at; undefined: the newest. */
  readonly heldUs: Signal<number | undefined> = signal(undefined)
  readonly momentUs: ReadonlySignal<number>
  /** How much time before the moment the diagrams show. */
  readonly spanUs: Signal<number> = signal(spanUsDefault)
  readonly selection: Signal<Selection | undefined> = signal(undefined)
  /** Objects that somebody writes, to be applied; undefined: nobody does. */
  readonly draft: Signal<string | undefined> = signal(undefined)
  readonly isHelpOpen: Signal<boolean> = signal(false)
  /** `stage`: a phone has room for that alone; others show the first view beside it. */
  readonly view: Signal<string> = signal('stage')
  /** How the diagram of a user's system spaces its messages. */
  readonly spacing: Signal<'time' | 'order'> = signal('time')
  /** How much faster than ours the moment moves; 0: it stands. */
  readonly speed: Signal<number> = signal(1)
  /** What moves the moment in place of a speed. */
  readonly course: Signal<Course | undefined> = signal(undefined)
  /** While the cluster plays ahead of the page: the last moment that was shown, which is now for whoever looks. */
  readonly frontUs: Signal<number | undefined> = signal(undefined)
  /** The cluster plays again up to the moment looked at, to go on from there. */
  readonly isReplaying: Signal<boolean> = signal(false)
  /** What the last action came to, or why nothing more comes. */
  readonly notice: Signal<Notice | undefined> = signal(undefined)
  readonly isOver: Signal<boolean> = signal(false)
  /** See `SourceListener.lagged`. */
  readonly lagMs: Signal<number | undefined> = signal(undefined)
  /** Another source that is to be shown in this one's place. */
  readonly successor: Signal<Source | undefined> = signal(undefined)
  #isDue = false
  #speedBefore = 1 // As the page last followed what happens.
  #askedUs = 0 // The cluster was asked to play up to there.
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

  /** What is shorter than a diagram shows at first fills it: a history may take microseconds. */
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

  /** Looks at that moment and stays there; at or after the newest: follows what happens again. `sinceUs`: all since then is to be seen. */
  lookAt(us: number, sinceUs?: number): void {
    if (sinceUs !== undefined) this.#show(Math.max(spanUsMin, (us - sinceUs) * roomy))
    if (us >= this.chronicle.untilUs) return this.follow()
    this.#hold(us)
  }

  /** Stays at that moment, be it the newest, and learns what is under way then. */
  hold(us = this.momentUs.value): void {
    if (this.heldUs.value === undefined && this.source.pace !== undefined) this.frontUs.value = us
    this.#hold(us)
    if (this.#speedBefore > 0) this.#speedBefore = Math.max(speedAfterCourseMin, this.#speedBefore)
    this.#lookAhead(us)
  }

  /** Moves the moment by that course, until it is over or somebody does something else with time. */
  steer(course: Course): void {
    this.hold()
    this.course.value = course
    cancelAnimationFrame(this.#frame)
    this.#frameMs = performance.now()
    this.#frame = requestAnimationFrame(this.#goOn)
  }

  /** Nobody steers any more: time goes on as before, but not as slowly as it did for an election. */
  letGo(): void {
    if (this.course.value === undefined) return
    this.setSpeed(this.source.pace === undefined ? 1 : Math.max(speedAfterCourseMin, this.#speedBefore))
  }

  /** To the next thing that happened, or to the one before. */
  step(direction: 1 | -1): void {
    const next = sentenceBeside(this.story.sentences(), this.momentUs.value, direction)
    if (next !== undefined) this.lookAt(next.atUs, next.sinceUs)
    else if (direction > 0) this.follow()
  }

  /** Back to now, which goes on as it did. */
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

  /** At the end of time it is the cluster that goes so fast, if its time is ours; else the page goes through what is known. */
  setSpeed(wished: number): void {
    const isAtEnd = this.heldUs.value === undefined
    const speed = isAtEnd && this.#isLive ? Math.min(1, wished) : wished // Nobody is ahead of a cluster that runs.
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
    // What a fault does is worth following message by message; the writes that objects cause are too many.
    const isInRing = this.view.value === 'raft' && this.heldUs.value !== undefined && this.speed.value === 0
    if (pace !== undefined && isInRing && 'targets' in action) return this.performHere([action])
    const { value: heldUs } = this.heldUs
    this.follow()
    if (heldUs !== undefined) pace?.goOnFrom(heldUs)
    this.notice.value = await this.#answerTo(action)
  }

  /** In a cluster whose time is ours: does them at the moment looked at, which stays. Only a refusal is told. */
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

  /** Whether enough is known of what follows that moment. */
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
    // Slower than a cluster that runs, one is never there for long.
    const isSlower = this.#isLive && this.speed.value < 1
    if (us >= untilUs && !isSlower) return this.#arrived()
    this.heldUs.value = Math.min(us, untilUs)
    this.#frame = requestAnimationFrame(this.#goOn)
  }

  /** Its time is its own. */
  get #isLive(): boolean {
    return this.source.pace === undefined && !this.isOver.value
  }

  /** The page has caught up: a cluster whose time is ours goes on at the speed at which one looked. */
  #arrived(): void {
    this.#speedBefore = this.source.pace === undefined ? 1 : this.speed.value
    this.follow()
  }

  /** In slow motion one looks at less time, unless somebody chose how much. */
  #look(speed: number): void {
    if (speed > 0 && this.spanUs.value === this.#spanOfPaceUs) this.#show(Math.min(10, speed) * seenMs * 1000)
  }

  #show(spanUs: number): void {
    this.#spanOfPaceUs = Math.round(spanUs)
    this.spanUs.value = this.#spanOfPaceUs
  }

  /** The page's address brings back what it shows. Browsers allow few changes of it. */
  #link(): void {
    const link = this.source.linkTo?.(Math.round(this.momentUs.value), Math.round(this.spanUs.value), this.view.value)
    if (tourProgress.value !== undefined && link?.includes('deeds=') !== true) return // So that a reload begins the tour again.
    if (link !== undefined && `#${link}` !== location.hash) history.replaceState(null, '', `#${link}`)
  }

  #newestUs(_changes: number): number {
    return this.chronicle.untilUs
  }

  // However many records come, what they change is drawn once.
  #changed(): void {
    if (this.#isDue) return
    this.#isDue = true
    requestAnimationFrame(() => {
      this.#isDue = false
      this.changes.value++
    })
  }
}
