// Implements the CertificateApproval and CertificateSigning plugins. A user who approves or signs a request needs the
// verb `approve` or `sign` on the resource `signers` for its signer.

import type { Flow } from '../../../../runtime/actor/index.js'
import type { CertificateSigningRequest } from '../../../kinds/index.js'
import { errors, semanticEqual } from '../../../object/index.js'
import { decide } from '../../authorization/authorizer.js'
import type { Admission, AdmissionPlugin, PluginContext } from '../plugin.js'

const group = 'certificates.k8s.io'
const plural = 'certificatesigningrequests'

export const certificateApproval: AdmissionPlugin = {
  name: 'CertificateApproval',
  handles: [{ operations: ['UPDATE'], group, resources: [`${plural}/approval`] }],
  validate: (context, admission) => requireSigner(context, admission, 'approve')
}

export const certificateSigning: AdmissionPlugin = {
  name: 'CertificateSigning',
  handles: [{ operations: ['UPDATE'], group, resources: [`${plural}/status`] }],
  validate(context, admission) {
    const [newStatus, oldStatus] = [admission.object, admission.old].map(
      object => (object as CertificateSigningRequest).status
    )
    if (
      newStatus?.certificate === oldStatus?.certificate &&
      semanticEqual(newStatus?.conditions, oldStatus?.conditions)
    )
      return
    return requireSigner(context, admission, 'sign')
  }
}

/** Checks the permission for the signer's exact name, and then for the wildcard of its domain. */
export function* isAllowedForSigner(
  context: PluginContext,
  { user }: Admission['call'],
  verb: string,
  signerName: string
): Flow<boolean> {
  const attributes = { verb, group, resource: 'signers', subresource: '', namespace: '' }
  for (const name of [signerName, `${signerName.split('/')[0]}/*`]) {
    if ((yield* decide(context.authorization, user, { ...attributes, name })).decision === 'allow') return true
  }
  return false
}

function* requireSigner(context: PluginContext, { call, old }: Admission, verb: 'approve' | 'sign'): Flow<void> {
  const { signerName } = (old as CertificateSigningRequest).spec
  if (yield* isAllowedForSigner(context, call, verb, signerName)) return
  const reason = `user not permitted to ${verb} requests with signerName ${JSON.stringify(signerName)}`
  throw errors.forbidden(call.resource.groupResource, call.target.name, reason)
}
