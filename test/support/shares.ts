// A comparison with upstream prints the share of its results that match. The test runner repeats that line, and the
// release check puts it into its table. A known difference fails no gate, but it is no match.

const shareLine = /(?<=^(?: *# )?)\d+ of \d+ .+ \(\d+%\) match upstream(?:; ceiling: .+)?$/gm

const percentOf = (count: number, total: number): number => (total === 0 ? 0 : Math.round((100 * count) / total))

/** `subject` is a plural, such as "probes on threads". `ceiling` has the verdicts on upstream's own held-out run. */
export function formatShare(matchCount: number, total: number, subject: string, ceiling?: readonly boolean[]): string {
  const share = `${matchCount} of ${total} ${subject} (${percentOf(matchCount, total)}%) match upstream`
  if (ceiling === undefined) return share
  if (ceiling.length === 0) return `${share}; ceiling: not recorded`
  const count = ceiling.filter(Boolean).length
  return `${share}; ceiling: ${count} of ${ceiling.length} (${percentOf(count, ceiling.length)}%)`
}

/** Returns the shares in plain output or in TAP comments. */
export const findShares = (output: string): string[] => output.match(shareLine) ?? []
