// A doubt says why a real client could have seen other figures than a probe did. A bound that depends on it has no
// verdict.

export interface ProbeDoubt {
  /** Whether the figures of a real client could be worse or better. */
  readonly couldBe: 'worse' | 'better'
  /** The reason, and what to do. */
  readonly text: string
  /** If this is present, a real client could only have lost the calls of this much more time. */
  readonly lostMs?: number
}

export const couldBeWorse = (text: string): ProbeDoubt => ({ couldBe: 'worse', text })
export const couldBeBetter = (text: string): ProbeDoubt => ({ couldBe: 'better', text })
