// Learns patterns with `*` for random words, by comparing the strings that several runs have in the same place.

export const alphanumericWords = /[a-zA-Z0-9]+/g
/**
 * Shorter words are never treated as random. They are ordinals or counts, so a difference between runs is significant.
 */
const randomWordLengthMin = 4

/**
 * Returns patterns such as `web-*`, given `web-x7k2p` in one run and `web-m9q4z` in another. A pattern requires two
 * runs that both have matches for it, with none in common. A string that is merely missing from one run therefore
 * produces no pattern.
 */
export function learnWildcardPatterns(runs: readonly (readonly string[])[]): string[] {
  const wordsByRun = runs
    .filter(texts => texts.length > 0)
    .map(texts => new Set(texts.flatMap(text => text.match(alphanumericWords) ?? [])))
  const maskIfRandom = (word: string): string =>
    word.length < randomWordLengthMin || wordsByRun.every(runWords => runWords.has(word)) ? word : '*'
  const matchesByPattern = new Map<string, string[][]>()
  for (const texts of runs)
    for (const text of texts) {
      const pattern = text.replace(alphanumericWords, maskIfRandom)
      if (pattern === text) continue
      const matchesByRun = matchesByPattern.getOrInsertComputed(pattern, () => runs.map((): string[] => []))
      matchesByRun[runs.indexOf(texts)]?.push(text)
    }
  const areDisjoint = (a: string[], b: string[]): boolean =>
    a.length > 0 && b.length > 0 && !a.some(text => b.includes(text))
  return [...matchesByPattern]
    .filter(([, matchesByRun]) => matchesByRun.some(a => matchesByRun.some(b => areDisjoint(a, b))))
    .map(([pattern]) => pattern)
}

/** Returns the words of the text that match the pattern's `*`, or undefined if the text does not match. */
export function matchWildcards(pattern: string, text: string): string[] | undefined {
  const patternTokens = pattern.match(/[a-zA-Z0-9]+|./gs) ?? []
  const textTokens = text.match(/[a-zA-Z0-9]+|./gs) ?? []
  if (
    patternTokens.length !== textTokens.length ||
    patternTokens.some((token, index) => token !== '*' && token !== textTokens[index])
  )
    return undefined
  return textTokens.filter((token, index) => token !== patternTokens[index])
}
