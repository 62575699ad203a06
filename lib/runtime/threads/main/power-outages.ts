// Simulates a power loss for real threads and actors. A machine without power sends nothing, but killing a thread would
// visibly close its links and sockets.
//
// The threads and actors are therefore only paused, and reported as exited. They are killed when the power returns.
// Their peers then see the connections close, as they would after a reboot.

import type { TraceArchive } from '../trace/archive.js'
import type { FactsRegistry } from './status-published-by-actors.js'
import type { ThreadHandle } from './thread-handle.js'
import type { ThreadRegistry } from './thread-registry.js'

export const powerLostReason = 'power lost'
const parkTriesMax = 5

export class PowerOutages {
  readonly #registry: ThreadRegistry
  readonly #facts: FactsRegistry
  readonly #archive: TraceArchive | undefined

  constructor(registry: ThreadRegistry, facts: FactsRegistry, archive: TraceArchive | undefined) {
    this.#registry = registry
    this.#facts = facts
    this.#archive = archive
  }

  /** Powers off the given threads and actors, and resolves once all have stopped. */
  async begin(threads: readonly string[], actors: readonly string[]): Promise<void> {
    const handles = threads.flatMap(name => this.#registry.named(name) ?? [])
    const markPoweredOff = (addresses: Iterable<string>): void => {
      for (const address of addresses) this.#registry.silence(address)
      this.#archive?.endedNow(addresses, powerLostReason)
      for (const address of addresses) this.#facts.forget(address, powerLostReason)
    }
    const affectedActors = (): string[] => [...actors, ...handles.flatMap(handle => [...handle.actors.keys()])]
    const pauses = [
      ...handles.map(park),
      ...actors.map(address => this.#registry.of(address)?.unlessPaused(thread => thread.pause(address)))
    ]
    markPoweredOff(affectedActors())
    await Promise.all(pauses)
    markPoweredOff(affectedActors()) // Repeat this to include actors that were started in a final turn.
  }
}

/** Pauses a thread. A thread that does not finish its turn is killed, because it might still write to its disk. */
async function park(handle: ThreadHandle): Promise<void> {
  for (let tries = 0; tries < parkTriesMax && !handle.ending; tries++) if (await handle.pause()) return
  await handle.kill(powerLostReason)
}
