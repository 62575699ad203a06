// Handles the Raft view's buttons and keys: step back, step forward, play and pause.

import type { Action } from '../../../actions/index.js'
import { findAdjacentStep } from '../../../views/index.js'
import type { DashboardState, TimeDriver } from '../../dashboard-state.js'
import { tourProgress } from '../../tour-state.js'
import { playbackDriver, stepDriver, tourDriver } from './playback-speed.js'

const autoplaySpeedMax = 0.25 // Above this speed, we assume that the user does not want to follow individual messages.

export class Stepper {
  readonly #dashboard: DashboardState
  #step: { readonly driver: TimeDriver; readonly fromUs: number } | undefined

  constructor(dashboard: DashboardState) {
    this.#dashboard = dashboard
  }

  /** Whether playback is running continuously, as opposed to being paused or advancing by one step. */
  get isPlaying(): boolean {
    const { speed, timeDriver } = this.#dashboard
    return speed.value > 0 || (timeDriver.value !== undefined && timeDriver.value !== this.#step?.driver)
  }

  /** Starts message-by-message playback when the view opens, if the playground is in slow motion. */
  open(): void {
    const { source, speed } = this.#dashboard
    if (source.timeControl !== undefined && speed.value > 0 && speed.value <= autoplaySpeedMax) this.startPlayback()
  }

  startPlayback(): void {
    const dashboard = this.#dashboard
    const { value: progress } = tourProgress
    if (dashboard.hasEnded.value && dashboard.displayedUs.value >= dashboard.history.untilUs)
      dashboard.pauseAt(dashboard.history.sinceUs)
    dashboard.startTimeDriver(
      progress === undefined ? playbackDriver(dashboard.history) : tourDriver(dashboard.history, progress)
    )
  }

  toggle(): void {
    if (this.isPlaying) this.#dashboard.pauseAt()
    else this.startPlayback()
  }

  step(direction: 1 | -1): void {
    const dashboard = this.#dashboard
    const fromUs = this.#stepOriginUs()
    if (direction < 0)
      return dashboard.pauseAt(findAdjacentStep(dashboard.history, fromUs, -1, 'message')?.atUs ?? fromUs)
    dashboard.pauseAt(fromUs)
    this.#step = { driver: stepDriver(dashboard.history, fromUs), fromUs }
    dashboard.startTimeDriver(this.#step.driver)
  }

  /**
   * Performs an action. A forced timeout takes effect a few microseconds later, so a paused view advances one step to
   * show it.
   */
  async performAction(action: Action): Promise<void> {
    await this.#dashboard.performAtDisplayedTime([action])
    if (action.action === 'timeout' && this.#dashboard.timeDriver.value === undefined && !this.isPlaying) this.step(1)
  }

  /**
   * Overrides the global shortcuts for the space bar and the arrow keys. The focused element still takes precedence.
   */
  readonly handleKeyDown = (event: KeyboardEvent): void => {
    const { key, target, defaultPrevented, ctrlKey, metaKey, altKey } = event
    if (defaultPrevented || ctrlKey || metaKey || altKey || !(target instanceof Element)) return
    if (target.closest(key === ' ' ? `${keyConsumingSelector}, button, summary` : keyConsumingSelector) !== null) return
    if (key === ' ') this.toggle()
    else if (key === 'ArrowLeft' || key === 'ArrowRight') this.step(key === 'ArrowLeft' ? -1 : 1)
    else return
    event.preventDefault()
  }

  /**
   * Returns the time from which the next step starts. If a step is still animating, another key press continues from
   * the end of that step.
   */
  #stepOriginUs(): number {
    const { history, timeDriver, displayedUs } = this.#dashboard
    const step = this.#step
    if (step === undefined || timeDriver.value !== step.driver) return displayedUs.value
    return findAdjacentStep(history, step.fromUs, 1, 'message')?.atUs ?? displayedUs.value
  }
}

const keyConsumingSelector = 'input, textarea, select, dialog'
