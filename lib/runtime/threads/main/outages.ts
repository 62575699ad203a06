// Simulates a power loss for real threads and actors. A machine without power sends nothing, but killing a thread would
// visibly close its links and sockets.
//
// The threads and actors are therefore only paused, and reported as exited. They are killed when the power returns.
// Their peers then see the connections close, as they would after a reboot.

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

  /** Powers off the given threads and actors, and resolves once all have stopped. */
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
    silenced(all()) // Repeat this to include actors that were started in a final turn.
  }
}

/** Pauses a thread. A thread that does not finish its turn is killed, because it might still write to its disk. */
async function park(handle: ThreadHandle): Promise<void> {
  for (let tries = 0; tries < parkTriesMax && !handle.ending; tries++) if (await handle.pause()) return
  await handle.kill(powerLost)
}
