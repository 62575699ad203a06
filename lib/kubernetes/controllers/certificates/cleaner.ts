// Certificate request cleaner: deletes requests of which nothing more will come (upstream's certificatesigningrequest-cleaner-controller).

import { resources } from '../../client/index.js'
import type { CertificateSigningRequest } from '../../kinds/index.js'
import { isBeingDeleted, objectKey, parseTime } from '../../object/index.js'
import { type ControllerDefinition, doneIf } from '../controller.js'

const decidedMs = 3_600_000 // Signed, denied or failed.
const pendingMs = 86_400_000

export const certificateCleaner: ControllerDefinition = {
  name: 'certificatesigningrequest-cleaner-controller',
  interests: [{ resource: resources.certificateSigningRequests }],
  needs: [],
  startDelayMs: 10_000,
  start(scope) {
    const requests = scope.keep({
      resource: resources.certificateSigningRequests,
      wants: request => !isBeingDeleted(request),
      *reconcile(request) {
        const leftMs = cleanedAtMs(request) - scope.ctx.clusterMs
        if (leftMs <= 0) return doneIf(yield* scope.client.delete(resources.certificateSigningRequests, request.metadata))
        if (leftMs < Number.POSITIVE_INFINITY) requests.again(objectKey(request.metadata), leftMs)
        return 'done'
      }
    })
  }
}

/** In Unix milliseconds; Infinity: somebody still has to sign it. */
export function cleanedAtMs({ metadata, status }: CertificateSigningRequest): number {
  const { conditions = [], certificate = '' } = status ?? {}
  if (conditions.length === 0) return (parseTime(metadata.creationTimestamp ?? '') ?? Number.POSITIVE_INFINITY) + pendingMs
  const over = conditions.filter(({ type }) => type === 'Denied' || type === 'Failed' || (type === 'Approved' && certificate !== ''))
  return Math.min(...over.map(({ lastUpdateTime = '' }) => (parseTime(lastUpdateTime) ?? Number.POSITIVE_INFINITY) + decidedMs))
}
