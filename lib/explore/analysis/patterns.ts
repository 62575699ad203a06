// Learns patterns with `*` for random words, by comparing the strings that several runs have in the same place.

export const words = /[a-zA-Z0-9]+/g
/** Shorter words are never treated as random. They are ordinals or counts, so a difference between runs is significant. */
const chanceLengthMin = 4

/**
 * Returns patterns such as `web-*`, given `web-x7k2p` in one run and `web-m9q4z` in another. A pattern requires two
 * runs that both have matches for it, with none in common. A string that is merely missing from one run therefore
 * produces no pattern.
 */
export function patternsOf(runs: readonly (readonly string[])[]): string[] {
  const wordsOfRuns = runs.filter(texts => texts.length > 0).map(texts => new Set(texts.flatMap(text => text.match(words) ?? [])))
  const plain = (word: string): string => (word.length < chanceLengthMin || wordsOfRuns.every(its => its.has(word)) ? word : '*')
  const fillings = new Map<string, string[][]>()
  for (const texts of runs)
    for (const text of texts) {
      const pattern = text.replace(words, plain)
      if (pattern === text) continue
      const ofRuns = fillings.get(pattern) ?? runs.map((): string[] => [])
      fillings.set(pattern, ofRuns)
      ofRuns[runs.indexOf(texts)]?.push(text)
    }
  const areApart = (a: string[], b: string[]): boolean => a.length > 0 && b.length > 0 && !a.some(text => b.includes(text))
  return [...fillings].filter(([, ofRuns]) => ofRuns.some(a => ofRuns.some(b => areApart(a, b)))).map(([pattern]) => pattern)
}

/** Returns the words of the text that match the pattern's `*`, or undefined if the text does not match. */
export function wordsFilling(pattern: string, text: string): string[] | undefined {
  const wanted = pattern.match(/[a-zA-Z0-9]+|./gs) ?? []
  const given = text.match(/[a-zA-Z0-9]+|./gs) ?? []
  if (wanted.length !== given.length || wanted.some((part, at) => part !== '*' && part !== given[at])) return undefined
  return given.filter((part, at) => part !== wanted[at])
}
