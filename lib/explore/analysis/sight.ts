// Decides whether an operator that has done nothing yet can see the steps at all. If it can, it may only be slow.

import type { HistoryEntry } from '../../kubernetes/apiserver/index.js'
import { isBackground, resourceOf } from './requests.js'

type Place = Pick<HistoryEntry, 'apiGroup' | 'resource' | 'subresource' | 'namespace'>

/**
 * Returns true if the operator has started, but none of its reads covers an object that the steps wrote. It then
 * watches other kinds or namespaces, or lacks permission. It counts as started once it has read a custom kind or a kind
 * that the steps use.
 */
export function isBlind(asked: readonly (Place & Pick<HistoryEntry, 'verb' | 'denied'>)[], written: readonly Place[]): boolean {
  const looks = asked.filter(entry => ['get', 'list', 'watch'].includes(entry.verb) && !isBackground(entry))
  const writesFor = (look: Place): Place[] => written.filter(write => resourceOf(write) === resourceOf(look))
  const hasBegun = looks.some(look => writesFor(look).length > 0 || (look.apiGroup.includes('.') && !look.apiGroup.endsWith('.k8s.io')))
  const sees = (look: Place): boolean => writesFor(look).some(({ namespace }) => look.namespace === '' || look.namespace === namespace)
  return hasBegun && !looks.some(look => look.denied === undefined && sees(look))
}
