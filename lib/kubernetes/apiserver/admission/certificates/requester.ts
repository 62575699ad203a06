// The CertificateRequester plugin records the requesting user in a CertificateSigningRequest, and sets the timestamps
// of its conditions. Upstream does this in the registry.

import type { CertificateSigningRequest } from '../../../kinds/index.js'
import { formatTime } from '../../../object/index.js'
import type { AdmissionPlugin } from '../plugin.js'

const group = 'certificates.k8s.io'
const plural = 'certificatesigningrequests'

export const certificateRequester: AdmissionPlugin = {
  name: 'CertificateRequester',
  handles: [
    { operations: ['CREATE'], group, resources: [plural] },
    { operations: ['UPDATE'], group, resources: [`${plural}/approval`, `${plural}/status`] }
  ],
  admit({ ctx }, { call, object, old }) {
    const { spec, status } = object as CertificateSigningRequest
    if (old === undefined) {
      const { name, uid, groups, extra } = call.user
      for (const field of ['username', 'uid', 'groups', 'extra'] as const) delete spec[field]
      Object.assign(
        spec,
        { username: name, groups: [...groups] },
        uid === undefined ? {} : { uid },
        extra === undefined ? {} : { extra }
      )
      return
    }
    const now = formatTime(ctx.clusterMs)
    for (const condition of status?.conditions ?? []) {
      condition.lastUpdateTime ??= now
      const previous = (old as CertificateSigningRequest).status?.conditions?.find(
        ({ type, status: state }) => type === condition.type && state === condition.status
      )
      condition.lastTransitionTime ??= previous?.lastTransitionTime ?? now
    }
  }
}
