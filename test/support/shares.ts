// A comparison with upstream prints the share of its results that match. The test runner repeats that line, and the
// release check puts it into its table. A known difference fails no gate, but it is no match.

const shareLine = /(?<=^(?: *# )?)\d+ of \d+ .+ \(\d+%\) match upstream$/gm

/** `subject` is a plural, such as "probes on threads". */
export function formatShare(matchCount: number, total: number, subject: string): string {
  const percent = total === 0 ? 0 : Math.round((100 * matchCount) / total)
  return `${matchCount} of ${total} ${subject} (${percent}%) match upstream`
}

/** Returns the shares in plain output or in TAP comments. */
export const findShares = (output: string): string[] => output.match(shareLine) ?? []
