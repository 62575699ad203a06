// The approving controller automatically approves requests for kubelet client certificates. The requester must be
// allowed to `create` the `nodeclient` subresource of CertificateSigningRequests, or `selfnodeclient` if the
// certificate is in the requester's own name. All other requests need manual approval.

import type { Flow } from '../../../runtime/actor/index.js'
import { resources } from '../../client/index.js'
import { type CertificateSigningRequest, parseCertificateRequest } from '../../kinds/index.js'
import { formatTime } from '../../object/index.js'
import { type ControllerDefinition, type ControllerScope, doneOrRetry } from '../controller-framework.js'
import { validateSigningRequest } from './built-in-signer-rules.js'

const kubeletSigner = 'kubernetes.io/kube-apiserver-client-kubelet'

export const certificateApprovingController: ControllerDefinition = {
  name: 'certificatesigningrequest-approving-controller',
  serviceAccount: 'certificate-controller',
  startTriggers: [{ resource: resources.certificateSigningRequests }],
  start(scope) {
    scope.reconcileEach({
      backOffBaseMs: 200,
      resource: resources.certificateSigningRequests,
      filter: isPendingKubeletRequest,
      *reconcile(request) {
        const permissions = permissionsFor(request)
        for (const { subresource, message } of permissions) {
          const isAllowed = yield* authorize(scope, request, subresource)
          if (isAllowed === undefined) return 'retry'
          if (!isAllowed) continue
          const now = formatTime(scope.ctx.clusterMs)
          const approved = {
            type: 'Approved',
            status: 'True',
            reason: 'AutoApproved',
            message,
            lastUpdateTime: now,
            lastTransitionTime: now
          }
          const status = { ...request.status, conditions: [...(request.status?.conditions ?? []), approved] }
          return doneOrRetry(
            yield* scope.client.update(
              resources.certificateSigningRequests,
              { ...request, status },
              { subresource: 'approval' }
            ),
            'Conflict'
          )
        }
        // Retry, because the requester may be granted the permission later.
        return permissions.length === 0 ? 'done' : 'retry'
      }
    })
  }
}

/** Returns whether the request is for a kubelet client certificate and has not been approved, denied or issued. */
const isPendingKubeletRequest = ({ spec, status }: CertificateSigningRequest): boolean =>
  spec.signerName === kubeletSigner &&
  (status?.certificate ?? '') === '' &&
  !status?.conditions?.some(({ type }) => type === 'Approved' || type === 'Denied')

interface Permission {
  readonly subresource: string
  readonly message: string
}

/**
 * Returns the permissions that allow automatic approval. Any one of them is sufficient. The list is empty if the
 * request is not a valid kubelet request.
 */
export function permissionsFor(request: CertificateSigningRequest): readonly Permission[] {
  const subject = parseCertificateRequest(request.spec.request)
  if (!subject.ok || validateSigningRequest(request) !== undefined) return []
  const messageSuffix = 'kubelet client certificate after SubjectAccessReview.'
  const nodeClient = { subresource: 'nodeclient', message: `Auto approving ${messageSuffix}` }
  return subject.commonName === request.spec.username
    ? [{ subresource: 'selfnodeclient', message: `Auto approving self ${messageSuffix}` }, nodeClient]
    : [nodeClient]
}

/** Checks the requester's permission with a SubjectAccessReview. Returns undefined if the API call fails. */
function* authorize(
  { client }: ControllerScope,
  { spec }: CertificateSigningRequest,
  subresource: string
): Flow<boolean | undefined> {
  const { username: user, uid, groups, extra } = spec
  const group = 'certificates.k8s.io'
  const resourceAttributes = {
    group,
    resource: 'certificatesigningrequests',
    verb: 'create',
    subresource,
    version: '*'
  }
  const review = {
    apiVersion: 'authorization.k8s.io/v1',
    kind: 'SubjectAccessReview',
    spec: { user, uid, groups, extra, resourceAttributes }
  }
  const path = '/apis/authorization.k8s.io/v1/subjectaccessreviews'
  const response = yield* client.call<{ readonly status?: { readonly allowed?: boolean } }>('POST', path, review)
  return response.ok ? response.value.status?.allowed === true : undefined
}
