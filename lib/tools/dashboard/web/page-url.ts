// Keeps the page's URL up to date, so that a reload restores what the page shows. If no link can hold the user's
// actions, the page says so, and the browser asks before it leaves.

import { type Signal, signal } from '@preact/signals'
import { tourProgress } from './tour-state.js'
import type { LinkObstacle, RunPair } from './trace-source.js'

/** Browsers limit how often the URL may change, so the displayed time is written on a timer. */
const updateEveryMs = 1000

export class PageUrl {
  /** Why the URL does not describe the run, or undefined if it does. */
  readonly obstacle: Signal<string | undefined> = signal(undefined)
  readonly #currentLink: () => string | LinkObstacle | undefined
  readonly #runs: RunPair | undefined
  #timer: ReturnType<typeof setInterval> | undefined
  /** The actions of both runs when the URL last had them. */
  #linkedActions: string

  /** `currentLink` returns undefined while the link is not known. */
  constructor(currentLink: () => string | LinkObstacle | undefined, runs: RunPair | undefined) {
    this.#currentLink = currentLink
    this.#runs = runs
    this.#linkedActions = this.#describeActions()
  }

  start(): void {
    this.#timer = setInterval(() => this.#update(), updateEveryMs)
    addEventListener('beforeunload', this.#handleUnload)
  }

  stop(): void {
    clearInterval(this.#timer)
    removeEventListener('beforeunload', this.#handleUnload)
  }

  /** An action is written without waiting for the timer, because a reload may follow it at once. */
  handleActions(): void {
    if (this.#hasUnlinkedActions) this.#update()
  }

  get #hasUnlinkedActions(): boolean {
    return this.#describeActions() !== this.#linkedActions
  }

  #describeActions(): string {
    const runs = [this.#runs?.shown, this.#runs?.other]
    return JSON.stringify(runs.map(run => [run?.deeds.map(({ deed }) => deed), run?.without]))
  }

  #update(): void {
    const link = this.#currentLink()
    if (link === undefined) return
    this.obstacle.value = typeof link === 'string' ? undefined : link.obstacle
    if (typeof link !== 'string') return
    // Until the first action, the URL stays as it is, so that a reload restarts the tour.
    if (tourProgress.value !== undefined && !/deeds=|other=/.test(link + location.hash)) return
    if (`#${link}` !== location.hash) history.replaceState(null, '', `#${link}`)
    this.#linkedActions = this.#describeActions()
  }

  readonly #handleUnload = (event: BeforeUnloadEvent): void => {
    if (this.#hasUnlinkedActions) event.preventDefault()
  }
}
