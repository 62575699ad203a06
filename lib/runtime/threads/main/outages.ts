// Outages: threads and actors without power. They send nothing, not even what the end of a thread sends: a closed link, a closed socket.
//
// So they are not ended but held still, and count as ended. They are killed when the power is back: then the others learn that their
// connections are gone, as from a machine that has booted.

import type { Archive } from '../trace/archive.js'
import type { FactsBoard } from './facts-board.js'
import type { ThreadHandle } from './thread-handle.js'
import type { Whereabouts } from './whereabouts.js'

export const powerLost = 'power lost'
const parkTriesMax = 5

export class Outages {
  readonly #where: Whereabouts
  readonly #facts: FactsBoard
  readonly #archive: Archive | undefined

  constructor(where: Whereabouts, facts: FactsBoard, archive: Archive | undefined) {
    this.#where = where
    this.#facts = facts
    this.#archive = archive
  }

  /** Resolves once all of them have stopped. */
  async begin(threads: readonly string[], actors: readonly string[]): Promise<void> {
    const handles = threads.flatMap(name => this.#where.named(name) ?? [])
    const silenced = (addresses: Iterable<string>): void => {
      for (const address of addresses) this.#where.silence(address)
      this.#archive?.endedNow(addresses, powerLost)
      for (const address of addresses) this.#facts.forget(address, powerLost)
    }
    const all = (): string[] => [...actors, ...handles.flatMap(handle => [...handle.actors.keys()])]
    const held = [...handles.map(park), ...actors.map(address => this.#where.of(address)?.unlessPaused(thread => thread.pause(address)))]
    silenced(all())
    await Promise.all(held)
    silenced(all()) // Also those that began in a last turn.
  }
}

/** One that stays in its turn might still write to its disk, and is ended. */
async function park(handle: ThreadHandle): Promise<void> {
  for (let tries = 0; tries < parkTriesMax && !handle.ending; tries++) if (await handle.pause()) return
  await handle.kill(powerLost)
}
