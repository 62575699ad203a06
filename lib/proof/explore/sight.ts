// Sight: whether an operator that has done nothing yet can know of the steps at all. If it can, it may only be slow.

import type { HistoryEntry } from '../../kubernetes/apiserver/index.js'
import { isBackground, resourceOf } from './requests.js'

type Place = Pick<HistoryEntry, 'apiGroup' | 'resource' | 'subresource' | 'namespace'>

/**
 * It has begun its work, since it asked for a custom kind or for one of the steps, and it was shown nothing of what they wrote: it looks at
 * other kinds, in other namespaces, or lacks the right.
 */
export function isBlind(asked: readonly (Place & Pick<HistoryEntry, 'verb' | 'denied'>)[], written: readonly Place[]): boolean {
  const looks = asked.filter(entry => ['get', 'list', 'watch'].includes(entry.verb) && !isBackground(entry))
  const writesFor = (look: Place): Place[] => written.filter(write => resourceOf(write) === resourceOf(look))
  const hasBegun = looks.some(look => writesFor(look).length > 0 || (look.apiGroup.includes('.') && !look.apiGroup.endsWith('.k8s.io')))
  const sees = (look: Place): boolean => writesFor(look).some(({ namespace }) => look.namespace === '' || look.namespace === namespace)
  return hasBegun && !looks.some(look => look.denied === undefined && sees(look))
}
