// A known difference from upstream fails no test, but it is a miss. A comparison therefore prints a line with the count
// of all its differences, which the test runner repeats and the release check puts into its table.

const missesLine = /(?<=^(?: *# )?)\d+ of \d+ .+ differ from upstream$/gm

/** `subject` is a plural, such as "probes on threads". */
export const formatMisses = (count: number, total: number, subject: string): string =>
  `${count} of ${total} ${subject} differ from upstream`

/** Returns those lines of plain output or TAP comments that report at least one miss. */
export const findMisses = (output: string): string[] =>
  (output.match(missesLine) ?? []).filter(line => !line.startsWith('0 '))
