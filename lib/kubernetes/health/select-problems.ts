// Chooses the problems to show where there is no room for all of them.

import type { Problem } from './cluster-status.js'

/**
 * Returns at most `max` problems in their original order. The kinds take turns, so that no kind crowds out the others.
 */
export function selectProblems(problems: readonly Problem[], max: number): Problem[] {
  const countByKind = new Map<Problem['kind'], number>()
  const ranked = problems.map(problem => {
    const rank = countByKind.get(problem.kind) ?? 0
    countByKind.set(problem.kind, rank + 1)
    return { problem, rank }
  })
  const first = ranked.sort((a, b) => a.rank - b.rank).slice(0, max)
  const selected = new Set(first.map(({ problem }) => problem))
  return problems.filter(problem => selected.has(problem))
}
