// Chooses which messages to keep when there are too many.
//
// A family is a request with everything that it caused. A family is kept or dropped as a whole, except for the last one, which may be cut
// short. The kinds of families take turns, so that a thousand heartbeats cannot hide an election.

import { addTo } from '../../runtime/std/index.js'
import type { MessageRecord } from '../../runtime/trace/index.js'

type Family = MessageRecord[]

/** Some go on for ever, one message causing the next: they are kept in parts. */
const familyMax = 32

/** At most `max` of them, in their order. */
export function fairShare(messages: readonly MessageRecord[], max: number): readonly MessageRecord[] {
  if (messages.length <= max) return messages
  const sorts = [...sortsOf(messages)].map(families => spread(families))
  const kept = new Set<MessageRecord>()
  for (let round = 0; kept.size < max; round++) {
    let isOver = true
    for (const families of sorts) {
      const family = families[round]
      if (family === undefined) continue
      isOver = false
      for (const message of family.slice(0, max - kept.size)) kept.add(message)
    }
    if (isOver) break
  }
  return messages.filter(message => kept.has(message))
}

/** Families by what began them: who said what to whom. */
function sortsOf(messages: readonly MessageRecord[]): Iterable<Family[]> {
  const families = new Map<number, Family>() // By each of their messages.
  const sorts = new Map<string, Family[]>()
  for (const message of messages) {
    const { id, cause, from, to, type } = message
    let family = families.get(cause)
    if (family === undefined || family.length === familyMax) {
      family = []
      const sort = `${from} ${to} ${type}`
      addTo(sorts, sort, family)
    }
    family.push(message)
    families.set(id, family)
  }
  return sorts.values()
}

const golden = 0.618

/** In an order in which the first few are from all over the time, as later ones are. */
function spread(families: readonly Family[]): readonly Family[] {
  return families
    .map((family, index) => ({ family, place: (index * golden) % 1 }))
    .sort((a, b) => a.place - b.place)
    .map(({ family }) => family)
}
