// These two controllers delete CertificateSigningRequests and PodCertificateRequests that are finished or have been
// pending for too long.

import { lastChangeOf, resources } from '../../client/index.js'
import type { CertificateSigningRequest } from '../../kinds/index.js'
import { isBeingDeleted, objectKey, parseTime } from '../../object/index.js'
import { type ControllerDefinition, doneOrRetry } from '../controller-framework.js'

const decidedRetentionMs = 3_600_000 // Applies to requests that were issued, were denied or failed.
const pendingRetentionMs = 86_400_000
const podRequestRetentionMs = 900_000 // Applies whether or not a signer has responded.

export const certificateCleaner: ControllerDefinition = {
  name: 'certificatesigningrequest-cleaner-controller',
  serviceAccount: 'certificate-controller',
  startTriggers: [{ resource: resources.certificateSigningRequests }],
  start(scope) {
    const requests = scope.reconcileEach({
      resource: resources.certificateSigningRequests,
      filter: request => !isBeingDeleted(request),
      *reconcile(request) {
        const remainingMs = cleanupTimeMs(request, scope.gates.has('CSRCleanerRemovesUnissued')) - scope.ctx.clusterMs
        if (remainingMs <= 0) {
          const deletion = scope.client.delete(resources.certificateSigningRequests, request.metadata)
          return doneOrRetry(
            yield* scope.because(
              { reason: 'requests are kept for an hour once they are decided, and for a day if not' },
              deletion
            )
          )
        }
        if (remainingMs < Number.POSITIVE_INFINITY) requests.requeue(objectKey(request.metadata), remainingMs)
        return 'done'
      }
    })
  }
}

export const podCertificateCleaner: ControllerDefinition = {
  name: 'podcertificaterequest-cleaner-controller',
  serviceAccount: 'podcertificaterequestcleaner',
  gate: 'PodCertificateRequest',
  startTriggers: [{ resource: resources.podCertificateRequests }],
  start(scope) {
    const resource = resources.podCertificateRequests
    const requests = scope.reconcileEach({
      resource,
      filter: request => !isBeingDeleted(request),
      *reconcile({ metadata }) {
        const { creationTimestamp = '', uid = '' } = metadata
        const remainingMs = (parseTime(creationTimestamp) ?? 0) + podRequestRetentionMs - scope.ctx.clusterMs
        if (remainingMs <= 0) {
          const why = {
            reason: `it was ${podRequestRetentionMs / 60_000} minutes old`,
            causes: [lastChangeOf({ metadata })]
          }
          return doneOrRetry(
            yield* scope.because(why, scope.client.delete(resource, metadata, { preconditions: { uid } })),
            'Conflict'
          )
        }
        requests.requeue(objectKey(metadata), remainingMs)
        return 'done'
      }
    })
  }
}

/**
 * Returns the time at which to delete the request, in Unix milliseconds. Returns Infinity if the request must be kept
 * until it is signed.
 */
export function cleanupTimeMs({ metadata, status }: CertificateSigningRequest, removesUnissued = false): number {
  const { conditions = [], certificate = '' } = status ?? {}
  if (conditions.length === 0)
    return (parseTime(metadata.creationTimestamp ?? '') ?? Number.POSITIVE_INFINITY) + pendingRetentionMs
  const retentionMs = (type: string): number => {
    if (type === 'Denied' || type === 'Failed' || (type === 'Approved' && certificate !== '')) return decidedRetentionMs
    return type === 'Approved' && removesUnissued ? pendingRetentionMs : Number.POSITIVE_INFINITY
  }
  return Math.min(
    ...conditions.map(
      ({ type, lastUpdateTime = '' }) => (parseTime(lastUpdateTime) ?? Number.POSITIVE_INFINITY) + retentionMs(type)
    )
  )
}
