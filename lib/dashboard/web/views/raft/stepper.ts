// Handles the Raft view's buttons and keys: step back, step forward, play and pause.

import type { Action } from '../../../actions/index.js'
import { stepBeside } from '../../../views/index.js'
import type { Course, Play } from '../../play.js'
import { tourProgress } from '../../tour-state.js'
import { stepping, touring, watching } from './course.js'

const watchedSpeedMax = 0.25 // Above this speed, we assume that the user does not want to follow individual messages.

export class Stepper {
  readonly #play: Play
  #step: { readonly course: Course; readonly fromUs: number } | undefined

  constructor(play: Play) {
    this.#play = play
  }

  /** Whether playback is running continuously, as opposed to being paused or advancing by one step. */
  get isPlaying(): boolean {
    const { speed, course } = this.#play
    return speed.value > 0 || (course.value !== undefined && course.value !== this.#step?.course)
  }

  /** Starts message-by-message playback when the view opens, if the playground is in slow motion. */
  open(): void {
    const { source, speed } = this.#play
    if (source.pace !== undefined && speed.value > 0 && speed.value <= watchedSpeedMax) this.watch()
  }

  watch(): void {
    const play = this.#play
    const { value: progress } = tourProgress
    if (play.isOver.value && play.momentUs.value >= play.chronicle.untilUs) play.hold(play.chronicle.sinceUs)
    play.steer(progress === undefined ? watching(play.chronicle) : touring(play.chronicle, progress))
  }

  toggle(): void {
    if (this.isPlaying) this.#play.hold()
    else this.watch()
  }

  step(direction: 1 | -1): void {
    const play = this.#play
    const fromUs = this.#standingUs()
    if (direction < 0) return play.hold(stepBeside(play.chronicle, fromUs, -1, 'message')?.atUs ?? fromUs)
    play.hold(fromUs)
    this.#step = { course: stepping(play.chronicle, fromUs), fromUs }
    play.steer(this.#step.course)
  }

  /** Performs an action. A forced timeout takes effect a few microseconds later, so a paused view advances one step to show it. */
  async act(action: Action): Promise<void> {
    await this.#play.performHere([action])
    if (action.action === 'timeout' && this.#play.course.value === undefined && !this.isPlaying) this.step(1)
  }

  /** Overrides the global shortcuts for the space bar and the arrow keys. The focused element still takes precedence. */
  readonly press = (event: KeyboardEvent): void => {
    const { key, target, defaultPrevented, ctrlKey, metaKey, altKey } = event
    if (defaultPrevented || ctrlKey || metaKey || altKey || !(target instanceof Element)) return
    if (target.closest(key === ' ' ? `${keepsKeys}, button, summary` : keepsKeys) !== null) return
    if (key === ' ') this.toggle()
    else if (key === 'ArrowLeft' || key === 'ArrowRight') this.step(key === 'ArrowLeft' ? -1 : 1)
    else return
    event.preventDefault()
  }

  /**
   * Returns the time from which the next step starts. If a step is still animating, another key press continues from
   * the end of that step.
   */
  #standingUs(): number {
    const { chronicle, course, momentUs } = this.#play
    const step = this.#step
    if (step === undefined || course.value !== step.course) return momentUs.value
    return stepBeside(chronicle, step.fromUs, 1, 'message')?.atUs ?? momentUs.value
  }
}

const keepsKeys = 'input, textarea, select, dialog'
