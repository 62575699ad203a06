// The ClusterTrustBundleAttest plugin requires a user who writes a signer's trust bundle to have the verb `attest` for
// that signer.

import type { ClusterTrustBundle } from '../../../kinds/index.js'
import { deepEqual, field } from '../../../object/index.js'
import { admissionForbidden } from '../forbidden-errors.js'
import type { AdmissionPlugin } from '../plugin.js'
import { withoutGcFields } from '../plugins/role-escalation.js'
import { isAllowedForSigner } from './approval.js'

export const clusterTrustBundleAttest: AdmissionPlugin = {
  name: 'ClusterTrustBundleAttest',
  gate: 'ClusterTrustBundle',
  handles: [{ operations: ['CREATE', 'UPDATE'], group: 'certificates.k8s.io', resources: ['clustertrustbundles'] }],
  *validate(context, { call, object, old }) {
    const bundle = object as ClusterTrustBundle
    const { signerName } = bundle.spec
    if (!signerName || (old !== undefined && deepEqual(withoutGcFields(bundle), withoutGcFields(old)))) return
    if (yield* isAllowedForSigner(context, call, 'attest', signerName)) return
    throw admissionForbidden({ call, object }, `user not permitted to attest for signerName ${field.quote(signerName)}`)
  }
}
