// Computes the marks on the timeline, and the moments that the user steps through.

import type { Sentence } from './sentences.js'

export interface TimeWindow {
  readonly fromUs: number
  readonly toUs: number
}

/** Returns a window of `lengthUs` that contains the moment. It moves only if it has to. */
export function windowWith(lengthUs: number, momentUs: number, known: TimeWindow, before: TimeWindow | undefined): TimeWindow {
  if (lengthUs >= known.toUs - known.fromUs) return known
  const isIn = before !== undefined && before.toUs - before.fromUs === lengthUs && momentUs >= before.fromUs && momentUs <= before.toUs
  if (isIn && momentUs < known.toUs) return before
  const toUs = Math.min(known.toUs, Math.max(known.fromUs + lengthUs, momentUs < known.toUs ? momentUs + lengthUs / 2 : momentUs))
  return { fromUs: toUs - lengthUs, toUs }
}

export type Mark = 'broken' | 'harm' | 'wrong' | 'lead' | 'good'

const heights: Readonly<Record<Mark, number>> = { broken: 1, harm: 1, lead: 0.75, wrong: 0.5, good: 0.5 }
const marksMax = 600 // For each kind: as many as a screen has room for.

/** For each kind of mark a path in a picture that is 1 wide and 1 high. */
export function marksIn(sentences: readonly Sentence[], { fromUs, toUs }: TimeWindow): Readonly<Record<Mark, string>> {
  const paths: Record<Mark, string> = { good: '', wrong: '', harm: '', lead: '', broken: '' }
  const last: Partial<Record<Mark, number>> = {}
  for (const { atUs, tone } of sentences) {
    if (tone === 'plain' || tone === 'soft' || atUs < fromUs || atUs > toUs) continue
    const place = Math.round(((atUs - fromUs) / (toUs - fromUs || 1)) * marksMax)
    if (last[tone] === place) continue
    last[tone] = place
    paths[tone] += `M${(place / marksMax).toFixed(4)} 1v-${heights[tone]}`
  }
  return paths
}

const isMarked = ({ tone }: Sentence): boolean => tone !== 'plain' && tone !== 'soft'

/** The marked moment that is nearest, if one is so near: a pointer hits no microsecond. */
export function snapped(sentences: readonly Sentence[], us: number, withinUs: number): number {
  const near = sentences.filter(sentence => isMarked(sentence) && Math.abs(sentence.atUs - us) <= withinUs)
  return (
    near.reduce(
      (best, { atUs }) => (best === undefined || Math.abs(atUs - us) < Math.abs(best - us) ? atUs : best),
      undefined as number | undefined
    ) ?? us
  )
}

/** A run that stops at a sentence is known up to the end of that turn, which is less than this later. */
const turnUsMax = 200

/** What happened next after that moment, or last before it. Who stands just behind a sentence is at it. */
export function sentenceBeside(sentences: readonly Sentence[], us: number, direction: 1 | -1): Sentence | undefined {
  if (direction > 0) return sentences.find(({ atUs }) => atUs > us)
  const fromUs = sentences.findLast(({ atUs }) => atUs <= us && us - atUs < turnUsMax)?.atUs ?? us
  return sentences.findLast(({ atUs }) => atUs < fromUs)
}

/** The last of them that had happened by then; -1: none. */
export const currentAt = (sentences: readonly Sentence[], us: number): number => sentences.findLastIndex(({ atUs }) => atUs <= us)
