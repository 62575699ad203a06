// The DeviceAdmin plugin only allows `adminAccess`, which grants devices that other claims use, in a namespace that is
// labelled for it. Upstream checks this in the strategies of ResourceClaim and ResourceClaimTemplate.

import { getOwn } from '../../../../runtime/std/index.js'
import { namespaceKind, type ResourceClaim, type ResourceClaimTemplate } from '../../../kinds/index.js'
import { type ApiObject, errors, field } from '../../../object/index.js'
import { findEntry } from '../../storage/cache-lookup.js'
import type { AdmissionPlugin } from '../plugin.js'

const label = 'resource.kubernetes.io/admin-access'
const kinds: Readonly<Record<string, string>> = {
  resourceclaims: 'ResourceClaim',
  resourceclaimtemplates: 'ResourceClaimTemplate'
}

export const deviceAdmin: AdmissionPlugin = {
  name: 'DeviceAdmin',
  handles: [{ operations: ['CREATE'], group: 'resource.k8s.io', resources: Object.keys(kinds) }],
  *validate(reader, { call, object }) {
    const index = object === undefined ? -1 : findAdminRequest(object)
    if (object === undefined || index === -1) return
    const namespace = yield* findEntry(reader, namespaceKind, object.metadata.namespace ?? '')
    if (getOwn(namespace?.object().metadata.labels, label) === 'true') return
    const reason = `admin access to devices requires the \`${label}: true\` label on the containing namespace`
    const fieldError = field.forbidden(`spec.devices.requests[${index}].adminAccess`, reason)
    throw errors.invalid(
      { group: 'resource.k8s.io', kind: kinds[call.target.resource] ?? '' },
      object.metadata.name ?? '',
      [fieldError]
    )
  }
}

/** Returns the index of the first device request with `adminAccess`, or -1. */
function findAdminRequest(object: ApiObject): number {
  const { spec } = object as ResourceClaim | ResourceClaimTemplate
  const devices = 'spec' in spec ? spec.spec?.devices : (spec as ResourceClaim['spec']).devices
  return devices?.requests?.findIndex(({ exactly }) => exactly?.adminAccess === true) ?? -1
}
