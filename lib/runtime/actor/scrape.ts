// Reads the metrics of a thread's actors for an observer. That takes no message and no turn, so it does not change a
// simulated run, and it does not wait behind the work of an overloaded actor.

import type { MetricFamily } from '../std/index.js'
import type { ActorEntry } from './dispatcher-state-per-actor.js'

export interface ActorScrape {
  readonly address: string
  readonly actor: string
  /** This is absent if the actor is paused, or if its thread does not respond. */
  readonly reading?: { readonly incarnation: number; readonly families: readonly MetricFamily[] }
}

/** Only the families with these names keep their samples. Call this only between turns. */
export function scrapeActors(entries: Iterable<ActorEntry>, names: readonly string[]): ActorScrape[] {
  const scrapes: ActorScrape[] = []
  for (const { cell, paused } of entries) {
    const { address, actor, incarnation, state } = cell
    if (actor.scrape === undefined || state === undefined) continue
    if (paused) {
      scrapes.push({ address, actor: actor.name })
      continue
    }
    const families = actor.scrape(state).map(family => (names.includes(family.name) ? family : withoutSamples(family)))
    scrapes.push({ address, actor: actor.name, reading: { incarnation, families } })
  }
  return scrapes
}

const withoutSamples = ({ name, type }: MetricFamily): MetricFamily => ({ name, type, help: '', samples: [] })
