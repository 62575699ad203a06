// Prints one line for each event of a system that runs on threads.
// Actors' output is rate-limited, with a count of the omitted lines. Faults and crashes are always printed.

import { printableLine } from '../../lib/runtime/std/index.js'
import { secondsOf } from '../../lib/user-actors/index.js'
import type { Sighting } from '../../lib/user-actors/threads/index.js'

const linesPerSecondMax = 100
const timeWidth = 9
const ofFaults = 'fault'

export class SightingLines {
  readonly #say: (line: string) => void
  readonly #width: number
  readonly #showsChanges: boolean
  readonly #shown = new Map<string, string>()
  readonly #started = new Set<string>()
  #second = 0
  #count = 0

  constructor(addresses: readonly string[], say: (line: string) => void, { showChanges = false }: { readonly showChanges?: boolean } = {}) {
    this.#say = say
    this.#showsChanges = showChanges
    this.#width = Math.max(ofFaults.length, ...addresses.map(({ length }) => length))
  }

  readonly see = (sighting: Sighting): void => {
    const text = this.#textOf(sighting)
    if (text === undefined) return
    const second = Math.floor(sighting.atUs / 1e6)
    if (second !== this.#second) this.end()
    this.#second = second
    if ((sighting.what === 'shown' || sighting.what === 'logged') && ++this.#count > linesPerSecondMax) return
    const time = secondsOf(sighting.atUs).padStart(timeWidth)
    this.#say(`${time}  ${('address' in sighting ? sighting.address : ofFaults).padEnd(this.#width)}  ${printableLine(text)}`)
  }

  /** Reports the lines omitted in the second that just ended. */
  end(): void {
    if (this.#count > linesPerSecondMax)
      this.#say(`${'…'.padStart(timeWidth)}  and ${this.#count - linesPerSecondMax} more in that second; all of them were checked`)
    this.#count = 0
  }

  #textOf(sighting: Sighting): string | undefined {
    switch (sighting.what) {
      case 'logged':
        return sighting.text
      case 'fault':
        return sighting.stage === 'begins' ? sighting.text : `${sighting.stage}: ${sighting.text}`
      case 'started': {
        const isBack = this.#started.has(sighting.address)
        this.#started.add(sighting.address)
        this.#shown.set(sighting.address, '')
        return isBack ? 'restarted' : undefined
      }
      case 'down': // Both the actor's thread and the main thread report this. The verdict has the details.
        return this.#shown.delete(sighting.address) ? `is down: ${sighting.reason.replace(/^(failed): .*/s, 'it $1')}` : undefined
      case 'shown': {
        if (!this.#showsChanges) return undefined
        const words = Object.entries(sighting.facts).map(([name, value]) => `${name}=${JSON.stringify(value)}`)
        const before = this.#shown.get(sighting.address)
        if (before === undefined || before === words.join(' ')) return undefined
        this.#shown.set(sighting.address, words.join(' '))
        return `shows ${words.join(' ') || 'nothing'}`
      }
      default:
        return undefined
    }
  }
}
