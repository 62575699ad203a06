// Prints one line for each event of a system that runs on threads.
// Actors' output is rate-limited, with a count of the omitted lines. Faults and crashes are always printed.

import { toPrintableLine } from '../../lib/runtime/std/index.js'
import { formatSeconds } from '../../lib/tools/user-actors/index.js'
import type { LoggedRunEvent } from '../../lib/tools/user-actors/threads/index.js'

const linesPerSecondMax = 100
const timeWidth = 9
const faultLabel = 'fault'

export class RunEventPrinter {
  readonly #print: (line: string) => void
  readonly #width: number
  readonly #showsChanges: boolean
  readonly #lastFacts = new Map<string, string>()
  readonly #started = new Set<string>()
  #second = 0
  #count = 0

  constructor(
    addresses: readonly string[],
    print: (line: string) => void,
    { showChanges = false }: { readonly showChanges?: boolean } = {}
  ) {
    this.#print = print
    this.#showsChanges = showChanges
    this.#width = Math.max(faultLabel.length, ...addresses.map(({ length }) => length))
  }

  readonly printEvent = (event: LoggedRunEvent): void => {
    const text = this.#textOf(event)
    if (text === undefined) return
    const second = Math.floor(event.atUs / 1e6)
    if (second !== this.#second) this.end()
    this.#second = second
    if ((event.what === 'shown' || event.what === 'logged') && ++this.#count > linesPerSecondMax) return
    const time = formatSeconds(event.atUs).padStart(timeWidth)
    this.#print(
      `${time}  ${('address' in event ? event.address : faultLabel).padEnd(this.#width)}  ${toPrintableLine(text)}`
    )
  }

  /** Reports the lines omitted in the second that just ended. */
  end(): void {
    if (this.#count > linesPerSecondMax)
      this.#print(
        `${'…'.padStart(timeWidth)}  and ${this.#count - linesPerSecondMax} more in that second; all of them were checked`
      )
    this.#count = 0
  }

  #textOf(event: LoggedRunEvent): string | undefined {
    switch (event.what) {
      case 'logged':
        return event.text
      case 'fault':
        return event.stage === 'begins' ? event.text : `${event.stage}: ${event.text}`
      case 'started': {
        const isRestart = this.#started.has(event.address)
        this.#started.add(event.address)
        this.#lastFacts.set(event.address, '')
        return isRestart ? 'restarted' : undefined
      }
      case 'down': // Both the actor's thread and the main thread report this. The verdict has the details.
        return this.#lastFacts.delete(event.address)
          ? `is down: ${event.reason.replace(/^(failed): .*/s, 'it $1')}`
          : undefined
      case 'shown': {
        if (!this.#showsChanges) return undefined
        const fields = Object.entries(event.facts).map(([name, value]) => `${name}=${JSON.stringify(value)}`)
        const before = this.#lastFacts.get(event.address)
        if (before === undefined || before === fields.join(' ')) return undefined
        this.#lastFacts.set(event.address, fields.join(' '))
        return `shows ${fields.join(' ') || 'nothing'}`
      }
      default:
        return undefined
    }
  }
}
