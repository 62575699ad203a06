// Suggests existing names that are close to a mistyped one.

import { distance } from 'fastest-levenshtein'

const suggestionsMax = 3
/** Only this many characters are compared. That is enough to detect a typo, and it bounds the cost. */
const comparedLengthMax = 64

/** Returns the closest names, best first. A name that contains the word counts as close. */
export function nearestNames(word: string, names: Iterable<string>): string[] {
  const input = word.slice(0, comparedLengthMax).toLowerCase()
  const scored = [...new Set(names)].map(name => {
    const edits = distance(input, name.slice(0, comparedLengthMax))
    return { name, score: name.includes(input) ? Math.min(edits, 1 + edits / comparedLengthMax) : edits }
  })
  scored.sort((a, b) => a.score - b.score)
  const best = scored[0]?.score ?? 0
  return scored.flatMap(({ name, score }) => (score <= best + 1 ? [name] : [])).slice(0, suggestionsMax)
}

/** Returns text such as `the nearest are a, b`. */
export function formatSuggestions(word: string, names: Iterable<string>): string {
  const near = nearestNames(word, names)
  return near.length === 0 ? 'none exist' : `the nearest ${near.length === 1 ? 'is' : 'are'} ${near.join(', ')}`
}
