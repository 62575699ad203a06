// `late` plans delay the watch of one kind while the others keep up. They find code that expects to read its own writes from a cache.

import type { WriteName } from '../plan.js'
import { appliedSteps, type Draft, type Planner, phraseOf, waking, watchesOf } from './draft.js'

const why = 'Each watch is a separate stream, and any of them can lag by seconds.'

export const lateWatches: Planner = outline =>
  appliedSteps(outline).flatMap(step => {
    const { name, role, changed, applied, writes } = step
    return watchesOf(step, role === 'again' ? applied : changed).flatMap(({ resource, words, phrase, isWritten }): Draft[] => {
      const draft = { kind: 'late', step: name, resource, words, rank: role === 'again' ? 3 : isWritten ? 1 : 2, why } as const
      if (!applied.includes(resource)) return [{ ...draft, text: `${phrase} is delayed` }]
      // The operator does nothing until this watch delivers the step's change, so the delay starts only at one of its writes.
      const from = (write: WriteName): Draft => ({ ...draft, write, text: `${phrase} is delayed, starting at ${phraseOf(write)}` })
      const release = role === 'delete' ? writes.findLast(write => write.resource === resource) : undefined
      return [...writes.slice(0, 1).map(from), ...(release === undefined ? [] : [waking(from(release))])]
    })
  })
