// Chooses which messages to keep when there are too many.
//
// A family is a request with everything that it caused. A family is kept or dropped as a whole, except for the last
// one, which may be cut short. The kinds of families take turns, so that a thousand heartbeats cannot hide an election.

import type { MessageRecord } from '../../../runtime/trace/index.js'

type Family = MessageRecord[]

/** Some chains of messages never end, so a family is split at this size. */
const familySizeMax = 32

/** Returns at most `max` of the messages, in their original order. */
export function sampleMessages(messages: readonly MessageRecord[], max: number): readonly MessageRecord[] {
  if (messages.length <= max) return messages
  const groups = [...groupFamilies(messages)].map(families => spreadOverTime(families))
  const selected = new Set<MessageRecord>()
  for (let round = 0; selected.size < max; round++) {
    let isExhausted = true
    for (const families of groups) {
      const family = families[round]
      if (family === undefined) continue
      isExhausted = false
      for (const message of family.slice(0, max - selected.size)) selected.add(message)
    }
    if (isExhausted) break
  }
  return messages.filter(message => selected.has(message))
}

/** Groups the families by the sender, receiver and type of their first message. */
function groupFamilies(messages: readonly MessageRecord[]): Iterable<Family[]> {
  const families = new Map<number, Family>() // Maps each message id to its family.
  const groups = new Map<string, Family[]>()
  for (const message of messages) {
    const { id, cause, from, to, type } = message
    let family = families.get(cause)
    if (family === undefined || family.length === familySizeMax) {
      family = []
      const groupKey = `${from} ${to} ${type}`
      groups.getOrInsert(groupKey, []).push(family)
    }
    family.push(message)
    families.set(id, family)
  }
  return groups.values()
}

const goldenRatioFraction = 0.618

/** Reorders the families so that any prefix of the result is spread evenly over the time range. */
function spreadOverTime(families: readonly Family[]): readonly Family[] {
  return families
    .map((family, index) => ({ family, position: (index * goldenRatioFraction) % 1 }))
    .sort((a, b) => a.position - b.position)
    .map(({ family }) => family)
}
