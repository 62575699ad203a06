// Computes the marks on the timeline, and the moments that the user steps through.

import type { Sentence } from '../../../observability/history/story/index.js'

export interface TimeWindow {
  readonly fromUs: number
  readonly toUs: number
}

/** Returns a window of `lengthUs` that contains the moment. It moves only if it has to. */
export function windowContaining(
  lengthUs: number,
  momentUs: number,
  recorded: TimeWindow,
  before: TimeWindow | undefined
): TimeWindow {
  if (lengthUs >= recorded.toUs - recorded.fromUs) return recorded
  const isInside =
    before !== undefined &&
    before.toUs - before.fromUs === lengthUs &&
    momentUs >= before.fromUs &&
    momentUs <= before.toUs
  if (isInside && momentUs < recorded.toUs) return before
  const toUs = Math.min(
    recorded.toUs,
    Math.max(recorded.fromUs + lengthUs, momentUs < recorded.toUs ? momentUs + lengthUs / 2 : momentUs)
  )
  return { fromUs: toUs - lengthUs, toUs }
}

export type TimelineMark = 'broken' | 'harm' | 'wrong' | 'lead' | 'good'

const heights: Readonly<Record<TimelineMark, number>> = { broken: 1, harm: 1, lead: 0.75, wrong: 0.5, good: 0.5 }
const marksMax = 600 // The limit for each kind of mark, which is about as many as fit on a screen.

/** Returns an SVG path for each kind of mark, in a 1 by 1 coordinate space. `placeOf` folds the window. */
export function markPaths(
  sentences: readonly Sentence[],
  { fromUs, toUs }: TimeWindow,
  placeOf = (us: number): number => us
): Readonly<Record<TimelineMark, string>> {
  const paths: Record<TimelineMark, string> = { good: '', wrong: '', harm: '', lead: '', broken: '' }
  const last: Partial<Record<TimelineMark, number>> = {}
  for (const { atUs, tone } of sentences) {
    if (tone === 'plain' || tone === 'soft' || atUs < fromUs || atUs > toUs) continue
    const position = Math.round(((placeOf(atUs) - fromUs) / (toUs - fromUs || 1)) * marksMax)
    if (last[tone] === position) continue
    last[tone] = position
    paths[tone] += `M${(position / marksMax).toFixed(4)} 1v-${heights[tone]}`
  }
  return paths
}

const isMarked = ({ tone }: Sentence): boolean => tone !== 'plain' && tone !== 'soft'

/**
 * Returns the time of the nearest mark within `withinUs`, or `us` if there is none. A pointer is too imprecise to
 * select an exact microsecond.
 */
export function snapToMark(sentences: readonly Sentence[], us: number, withinUs: number): number {
  const near = sentences.filter(sentence => isMarked(sentence) && Math.abs(sentence.atUs - us) <= withinUs)
  return (
    near.reduce(
      (best, { atUs }) => (best === undefined || Math.abs(atUs - us) < Math.abs(best - us) ? atUs : best),
      undefined as number | undefined
    ) ?? us
  )
}

/** A simulation that stops at a sentence finishes the current turn first, which takes less than this time. */
const turnUsMax = 200

/**
 * Returns the next or previous sentence. A time just after a sentence counts as being at that sentence, so stepping
 * back skips it.
 */
export function findAdjacentSentence(
  sentences: readonly Sentence[],
  us: number,
  direction: 1 | -1
): Sentence | undefined {
  if (direction > 0) return sentences.find(({ atUs }) => atUs > us)
  const fromUs = sentences.findLast(({ atUs }) => atUs <= us && us - atUs < turnUsMax)?.atUs ?? us
  return sentences.findLast(({ atUs }) => atUs < fromUs)
}

/** Returns the index of the last sentence at or before the given time, or -1 if there is none. */
export const currentSentenceIndex = (sentences: readonly Sentence[], us: number): number =>
  sentences.findLastIndex(({ atUs }) => atUs <= us)
