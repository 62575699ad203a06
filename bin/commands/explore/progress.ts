// Prints the progress of `kabuki explore` on stderr: one status line, with findings and notices above it as they arrive.

import type { Progress as Event } from '../../../lib/explore/runner/index.js'
import { counted, folded, formatDuration, printableLine } from '../../../lib/runtime/std/index.js'
import { writeError } from '../../output.js'
import { Progress } from '../../progress.js'

const tickMs = 1_000
const width = 80

export class ExploreProgress {
  readonly #line = new Progress()
  readonly #beganMs = performance.now()
  readonly #timer = setInterval(() => this.#show(), tickMs)
  readonly #signal: AbortSignal
  readonly #found = new Set<string>()
  #doing = 'starting'
  #endsMs: number | undefined
  #limitAtMs = Number.POSITIVE_INFINITY
  #hasSaid = false

  constructor(signal: AbortSignal) {
    this.#signal = signal
  }

  hear(event: Event): void {
    switch (event.type) {
      case 'learning':
        this.#endsMs = undefined
        if (event.why !== undefined) this.#say(`learning again: ${event.why}`)
        this.#doing = `learning from runs without faults${event.runs === 0 ? '' : `, ${event.runs} done`}`
        break
      case 'planned':
        this.#say(`learned in ${this.#took()}; ${counted(event.plans, 'plan')}`)
        this.#doing = `0 of ${counted(event.plans, 'plan')}`
        break
      case 'played':
        this.#doing = `${event.done} of ${counted(event.plans, 'plan')}, ${counted(event.alarms, 'alarm')}`
        if (event.confirming > 0) this.#doing += `, confirming ${event.confirming}`
        this.#endsMs = performance.now() + event.leftMs
        this.#limitAtMs = performance.now() + event.limitMs
        break
      case 'found':
        if (event.finding.verdict === 'finding' && !this.#found.has(event.finding.id)) this.#say(`found: ${event.finding.title}`)
        this.#found.add(event.finding.id)
        break
      case 'notice':
        this.#say(event.text)
    }
    this.#show()
  }

  end(): void {
    clearInterval(this.#timer)
    this.#line.end()
    if (this.#hasSaid) writeError('\n')
  }

  #took(): string {
    return formatDuration(performance.now() - this.#beganMs)
  }

  #show(): void {
    const leftMs = (this.#endsMs ?? 0) - performance.now()
    const limitMs = Math.max(0, this.#limitAtMs - performance.now())
    const limit = limitMs < leftMs ? `, stops in ${formatDuration(limitMs)}` : ''
    const left = leftMs >= tickMs ? `; about ${formatDuration(leftMs)} left${limit}` : ''
    this.#line.tell(`${this.#took()}: ${this.#signal.aborted ? 'stopping the operators and clusters' : `${this.#doing}${left}`}`)
  }

  #say(text: string): void {
    this.#line.end()
    this.#hasSaid = true
    writeError(`${folded(printableLine(text), width - 2).replaceAll('\n', '\n  ')}\n`)
  }
}
