// The ClusterTrustBundleAttest plugin requires a user who writes a signer's trust bundle to have the verb `attest` for that signer.

import type { ClusterTrustBundle } from '../../../kinds/index.js'
import { deepEqual, field } from '../../../object/index.js'
import type { Plugin } from '../plugin.js'
import { withoutOwners } from '../plugins/role-escalation.js'
import { refusal } from '../refusal.js'
import { isAllowedForSigner } from './approval.js'

export const clusterTrustBundleAttest: Plugin = {
  name: 'ClusterTrustBundleAttest',
  gate: 'ClusterTrustBundle',
  handles: [{ operations: ['CREATE', 'UPDATE'], group: 'certificates.k8s.io', resources: ['clustertrustbundles'] }],
  *validate(context, { call, object, old }) {
    const bundle = object as ClusterTrustBundle
    const { signerName } = bundle.spec
    if (!signerName || (old !== undefined && deepEqual(withoutOwners(bundle), withoutOwners(old)))) return
    if (yield* isAllowedForSigner(context, call, 'attest', signerName)) return
    throw refusal({ call, object }, `user not permitted to attest for signerName ${field.quote(signerName)}`)
  }
}
