// Decides which findings the ids of an `--accept` file cover.

import type { Finding } from './findings.js'

const directions = ['absent', 'unexpected', 'higher', 'lower', 'true', 'false', 'wrong']
const titlePattern = / (is missing|should not have|has the wrong) \./

export const acceptingIdsOf = ({ verdict, isBlocked, ids, formerIds = [] }: Finding): readonly string[] =>
  verdict === 'note' && !isBlocked ? [] : [...ids, ...formerIds]

/**
 * Earlier releases printed one id for all directions in which a field can be wrong, and showed the first that they met.
 * Such an id covers only that direction. `--write-accept` recorded it, in the title above the id.
 */
export function findCovered(
  id: string,
  findings: readonly Finding[],
  planIds: readonly string[],
  acceptText: string
): Finding[] {
  const isAsShown = ({ ids, title }: Finding): boolean =>
    ids.includes(id) || title.includes(recordedPhraseOf(id, acceptText))
  const candidates = findings.filter(finding => acceptingIdsOf(finding).includes(id) && isAsShown(finding))
  const directionIn = ({ ids }: Finding): string | undefined =>
    directions.find(direction => ids.includes(`${id}:${direction}`))
  const turnOf = (finding: Finding): number => planIds.findIndex(plan => plansOf(finding).includes(plan))
  const shown =
    candidates.find(({ ids }) => ids.includes(id)) ?? candidates.toSorted((a, b) => turnOf(a) - turnOf(b))[0]
  return candidates.filter(finding => shown !== undefined && directionIn(finding) === directionIn(shown))
}

function recordedPhraseOf(id: string, acceptText: string): string {
  const lines = acceptText.split('\n').map(line => line.trim())
  const above = lines.slice(0, Math.max(0, lines.indexOf(id)))
  const comment = above.slice(above.findLastIndex(line => !line.startsWith('#')) + 1).join('')
  return titlePattern.exec(comment.replaceAll('#', ''))?.[0] ?? ''
}

type PlanSource = Pick<Finding, 'change' | 'otherPlans'> & { readonly plan?: { readonly id: string } }

export const plansOf = ({ plan, change, otherPlans }: PlanSource): (string | undefined)[] => [
  (plan ?? change)?.id,
  ...otherPlans
]
