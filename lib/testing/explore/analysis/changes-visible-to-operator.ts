// Decides whether an operator that has done nothing yet can see the steps at all. If it can, it may only be slow.

import type { HistoryEntry } from '../../../kubernetes/apiserver/index.js'
import { isBackgroundRequest, qualifiedResourceOf } from './request-classification.js'

type RequestScope = Pick<HistoryEntry, 'apiGroup' | 'resource' | 'subresource' | 'namespace'>

/**
 * Returns true if the operator has started, but none of its reads covers an object that the steps wrote. It then
 * watches other kinds or namespaces, or lacks permission. It counts as started once it has read a custom kind or a kind
 * that the steps use.
 */
export function cannotSeeSteps(
  operatorRequests: readonly (RequestScope & Pick<HistoryEntry, 'verb' | 'denied'>)[],
  stepWrites: readonly RequestScope[]
): boolean {
  const reads = operatorRequests.filter(
    entry => ['get', 'list', 'watch'].includes(entry.verb) && !isBackgroundRequest(entry)
  )
  const writesFor = (read: RequestScope): RequestScope[] =>
    stepWrites.filter(write => qualifiedResourceOf(write) === qualifiedResourceOf(read))
  const hasStarted = reads.some(
    read => writesFor(read).length > 0 || (read.apiGroup.includes('.') && !read.apiGroup.endsWith('.k8s.io'))
  )
  const coversWrite = (read: RequestScope): boolean =>
    writesFor(read).some(({ namespace }) => read.namespace === '' || read.namespace === namespace)
  return hasStarted && !reads.some(read => read.denied === undefined && coversWrite(read))
}
