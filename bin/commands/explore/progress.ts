// Prints the progress of `kabuki explore` on stderr: one status line, with findings and notices above it as they
// arrive.

import { formatCount, formatDuration } from '../../../lib/runtime/std/index.js'
import type { ExploreProgress as Event } from '../../../lib/testing/explore/runner/index.js'
import { writeError } from '../../output.js'
import { Progress } from '../../progress.js'

const tickMs = 1_000

export class ExploreProgress {
  readonly #line = new Progress()
  readonly #startedMs = performance.now()
  readonly #timer = setInterval(() => this.#updateStatusLine(), tickMs)
  readonly #signal: AbortSignal
  readonly #findingIds = new Set<string>()
  #activity = 'starting'
  #estimatedEndMs: number | undefined
  #limitAtMs = Number.POSITIVE_INFINITY
  #hasPrinted = false

  constructor(signal: AbortSignal) {
    this.#signal = signal
  }

  handleEvent(event: Event): void {
    switch (event.type) {
      case 'learning':
        this.#estimatedEndMs = undefined
        if (event.why !== undefined) this.#printNotice(`learning again: ${event.why}`)
        this.#activity = `learning from runs without faults${event.runs === 0 ? '' : `, ${event.runs} done`}`
        break
      case 'planned':
        this.#printNotice(`learned in ${this.#elapsed()}; ${formatCount(event.plans, 'plan')}`)
        this.#activity = `0 of ${formatCount(event.plans, 'plan')}`
        break
      case 'played':
        this.#activity = `${event.done} of ${formatCount(event.plans, 'plan')}, ${formatCount(event.alarms, 'alarm')}`
        if (event.confirming > 0) this.#activity += `, confirming ${event.confirming}`
        this.#estimatedEndMs = performance.now() + event.leftMs
        this.#limitAtMs = performance.now() + event.limitMs
        break
      case 'found':
        if (!this.#findingIds.has(event.finding.id)) this.#printNotice(`found: ${event.finding.title}`)
        this.#findingIds.add(event.finding.id)
        break
      case 'notice':
        this.#printNotice(event.text)
    }
    this.#updateStatusLine()
  }

  end(): void {
    clearInterval(this.#timer)
    this.#line.end()
    if (this.#hasPrinted) writeError('\n')
  }

  #elapsed(): string {
    return formatDuration(performance.now() - this.#startedMs)
  }

  #updateStatusLine(): void {
    const remainingMs = (this.#estimatedEndMs ?? 0) - performance.now()
    const limitMs = Math.max(0, this.#limitAtMs - performance.now())
    const limit = limitMs < remainingMs ? `, stops in ${formatDuration(limitMs)}` : ''
    const remainingText = remainingMs >= tickMs ? `; about ${formatDuration(remainingMs)} left${limit}` : ''
    this.#line.update(
      `${this.#elapsed()}: ${this.#signal.aborted ? 'stopping the operators and clusters' : `${this.#activity}${remainingText}`}`
    )
  }

  #printNotice(text: string): void {
    this.#hasPrinted = true
    this.#line.notice(text)
  }
}
