// Decides which findings the ids of an `--accept` file cover.

import type { Finding } from './findings.js'

export const acceptingIdsOf = ({ verdict, isBlocked, ids }: Finding): readonly string[] =>
  verdict === 'note' && !isBlocked ? [] : ids

type PlanSource = Pick<Finding, 'change' | 'otherPlans'> & { readonly plan?: { readonly id: string } }

export const plansOf = ({ plan, change, otherPlans }: PlanSource): (string | undefined)[] => [
  (plan ?? change)?.id,
  ...otherPlans
]
