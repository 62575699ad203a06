// Says how long a pod stays on a node that has become unreachable.

import type { Pod } from '../../../kubernetes/kinds/index.js'

const unreachableTaint = 'node.kubernetes.io/unreachable'

/** The first matching toleration decides. The result is Infinity if the pod is never evicted. */
export function toleratedMs({ spec }: Pod): number {
  const matching = spec.tolerations?.find(
    ({ key, effect, operator, value }) =>
      (key || unreachableTaint) === unreachableTaint &&
      (effect || 'NoExecute') === 'NoExecute' &&
      (operator === 'Exists' || !value)
  )
  if (matching === undefined) return 0
  return 1_000 * (matching.tolerationSeconds ?? Number.POSITIVE_INFINITY)
}
