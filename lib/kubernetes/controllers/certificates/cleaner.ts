// These two controllers delete CertificateSigningRequests and PodCertificateRequests that are finished or have been
// pending for too long.

import { resources } from '../../client/index.js'
import type { CertificateSigningRequest } from '../../kinds/index.js'
import { isBeingDeleted, objectKey, parseTime } from '../../object/index.js'
import { type ControllerDefinition, doneIf } from '../controller.js'

const decidedMs = 3_600_000 // Applies to requests that were issued, were denied or failed.
const pendingMs = 86_400_000
const podRequestMs = 900_000 // Applies whether or not a signer has responded.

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
        const leftMs = cleanedAtMs(request, scope.gates.has('CSRCleanerRemovesUnissued')) - scope.ctx.clusterMs
        if (leftMs <= 0) return doneIf(yield* scope.client.delete(resources.certificateSigningRequests, request.metadata))
        if (leftMs < Number.POSITIVE_INFINITY) requests.again(objectKey(request.metadata), leftMs)
        return 'done'
      }
    })
  }
}

export const podCertificateCleaner: ControllerDefinition = {
  name: 'podcertificaterequest-cleaner-controller',
  gate: 'PodCertificateRequest',
  interests: [{ resource: resources.podCertificateRequests }],
  needs: [],
  start(scope) {
    const resource = resources.podCertificateRequests
    const requests = scope.keep({
      resource,
      metadataOnly: true,
      wants: request => !isBeingDeleted(request),
      *reconcile({ metadata }) {
        const { creationTimestamp = '', uid = '' } = metadata
        const leftMs = (parseTime(creationTimestamp) ?? 0) + podRequestMs - scope.ctx.clusterMs
        if (leftMs <= 0) return doneIf(yield* scope.client.delete(resource, metadata, { preconditions: { uid } }), 'Conflict')
        requests.again(objectKey(metadata), leftMs)
        return 'done'
      }
    })
  }
}

/**
 * Returns the time at which to delete the request, in Unix milliseconds. Returns Infinity if the request must be kept
 * until it is signed.
 */
export function cleanedAtMs({ metadata, status }: CertificateSigningRequest, removesUnissued = false): number {
  const { conditions = [], certificate = '' } = status ?? {}
  if (conditions.length === 0) return (parseTime(metadata.creationTimestamp ?? '') ?? Number.POSITIVE_INFINITY) + pendingMs
  const keptMs = (type: string): number => {
    if (type === 'Denied' || type === 'Failed' || (type === 'Approved' && certificate !== '')) return decidedMs
    return type === 'Approved' && removesUnissued ? pendingMs : Number.POSITIVE_INFINITY
  }
  return Math.min(
    ...conditions.map(({ type, lastUpdateTime = '' }) => (parseTime(lastUpdateTime) ?? Number.POSITIVE_INFINITY) + keptMs(type))
  )
}
