// Decides which of many series of values really differ between two sides, with the Kolmogorov-Smirnov test.
//
// A comparison looks at so many series that some will differ by chance. So the chance that it allows is divided among
// all series that vary at all (Bonferroni's correction).

/** One value for each run. Both sides have the same number of runs. A value can be infinite. */
export interface Series {
  readonly a: readonly number[]
  readonly b: readonly number[]
  /** Values that are at most this far apart count as equal. */
  readonly margin: number
}

export interface Separation {
  /** The side with the lower values. */
  readonly lower: 'A' | 'B'
  /** By how many runs that side leads, where it leads most. */
  readonly lead: number
}

/** The chance that a comparison of two equal sides reports a difference. */
const falseAlarmChance = 0.01

export function separationOf({ a, b, margin }: Series): Separation {
  const leadOfA = leadOf(a, b, margin)
  const leadOfB = leadOf(b, a, margin)
  return leadOfA >= leadOfB ? { lower: 'A', lead: leadOfA } : { lower: 'B', lead: leadOfB }
}

function leadOf(lower: readonly number[], higher: readonly number[], margin: number): number {
  const higherValues = Float64Array.from(higher).sort()
  let lead = 0
  let reached = 0
  for (const [index, value] of Float64Array.from(lower).sort().entries()) {
    if (!Number.isFinite(value)) break
    while (reached < higherValues.length && (higherValues[reached] as number) <= value + margin) reached++
    lead = Math.max(lead, index + 1 - reached)
  }
  return lead
}

export const varies = ({ a, b, margin }: Series): boolean => Math.max(...a, ...b) > Math.min(...a, ...b) + margin

/** Returns the smallest lead that chance does not explain. It exceeds `runs` if there are too few of them. */
export function significantLead(runs: number, varyingSeries: number): number {
  // One of two equal sides leads by at least k of n runs with the chance C(2n, n - k) / C(2n, n).
  let chance = 2 * Math.max(1, varyingSeries)
  for (let lead = 1; lead <= runs; lead++) {
    chance *= (runs - lead + 1) / (runs + lead)
    if (chance <= falseAlarmChance) return lead
  }
  return runs + 1
}
