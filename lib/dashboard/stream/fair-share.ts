// Chooses which messages to keep when there are too many.
//
// A family is a request with everything that it caused. A family is kept or dropped as a whole, except for the last one, which may be cut
// short. The kinds of families take turns, so that a thousand heartbeats cannot hide an election.

import { addTo } from '../../runtime/std/index.js'
import type { MessageRecord } from '../../runtime/trace/index.js'

type Family = MessageRecord[]

/** Some chains of messages never end, so a family is split at this size. */
const familyMax = 32

/** Returns at most `max` of the messages, in their original order. */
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

/** Groups the families by the sender, receiver and type of their first message. */
function sortsOf(messages: readonly MessageRecord[]): Iterable<Family[]> {
  const families = new Map<number, Family>() // Maps each message id to its family.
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

/** Reorders the families so that any prefix of the result is spread evenly over the time range. */
function spread(families: readonly Family[]): readonly Family[] {
  return families
    .map((family, index) => ({ family, place: (index * golden) % 1 }))
    .sort((a, b) => a.place - b.place)
    .map(({ family }) => family)
}
