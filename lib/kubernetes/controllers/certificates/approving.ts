// The approving controller automatically approves requests for kubelet client certificates. The requester must be
// allowed to `create` the `nodeclient` subresource of CertificateSigningRequests, or `selfnodeclient` if the
// certificate is in the requester's own name. All other requests need manual approval.

import type { Flow } from '../../../runtime/actor/index.js'
import { resources } from '../../client/index.js'
import { type CertificateSigningRequest, parseRequest } from '../../kinds/index.js'
import { formatTime } from '../../object/index.js'
import { type ControllerDefinition, type ControllerScope, doneIf } from '../controller.js'
import { faultOfRequest } from './signers.js'

const kubeletSigner = 'kubernetes.io/kube-apiserver-client-kubelet'

export const certificateApproval: ControllerDefinition = {
  name: 'certificatesigningrequest-approving-controller',
  interests: [{ resource: resources.certificateSigningRequests }],
  needs: [],
  start(scope) {
    scope.keep({
      resource: resources.certificateSigningRequests,
      wants: isOpen,
      *reconcile(request) {
        const permissions = permissionsFor(request)
        for (const { subresource, message } of permissions) {
          const isAllowed = yield* mayHave(scope, request, subresource)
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
          return doneIf(
            yield* scope.client.update(resources.certificateSigningRequests, { ...request, status }, { subresource: 'approval' }),
            'Conflict'
          )
        }
        return permissions.length === 0 ? 'done' : 'retry' // Retry, because the requester may be granted the permission later.
      }
    })
  }
}

/** Returns whether the request is for a kubelet client certificate and has not been approved, denied or issued. */
const isOpen = ({ spec, status }: CertificateSigningRequest): boolean =>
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
  const subject = parseRequest(request.spec.request)
  if (!subject.ok || faultOfRequest(request) !== undefined) return []
  const about = 'kubelet client certificate after SubjectAccessReview.'
  const any = { subresource: 'nodeclient', message: `Auto approving ${about}` }
  return subject.commonName === request.spec.username
    ? [{ subresource: 'selfnodeclient', message: `Auto approving self ${about}` }, any]
    : [any]
}

/** Checks the requester's permission with a SubjectAccessReview. Returns undefined if the API call fails. */
function* mayHave({ client }: ControllerScope, { spec }: CertificateSigningRequest, subresource: string): Flow<boolean | undefined> {
  const { username: user, uid, groups, extra } = spec
  const group = 'certificates.k8s.io'
  const resourceAttributes = { group, resource: 'certificatesigningrequests', verb: 'create', subresource, version: '*' }
  const review = {
    apiVersion: 'authorization.k8s.io/v1',
    kind: 'SubjectAccessReview',
    spec: { user, uid, groups, extra, resourceAttributes }
  }
  const path = '/apis/authorization.k8s.io/v1/subjectaccessreviews'
  const answer = yield* client.call<{ readonly status?: { readonly allowed?: boolean } }>('POST', path, review)
  return answer.ok ? answer.value.status?.allowed === true : undefined
}
