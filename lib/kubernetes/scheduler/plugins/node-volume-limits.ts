// NodeVolumeLimits: a node takes no more volumes of a CSI driver than its CSINode says.

import { type Plugin, rejection } from '../framework/plugin.js'
import { isAboutStorage } from './volume-binding.js'

const full = rejection('node(s) exceed max volume count', true)

export const nodeVolumeLimits: Plugin = {
  name: 'NodeVolumeLimits',
  filter: ({ claims }, { storage }) => {
    const { attachments } = storage
    const wanted = claims.length === 0 || !attachments.hasLimits ? new Map<string, string>() : attachments.volumesOf(claims)
    if (wanted.size === 0) return undefined
    return { filter: node => (attachments.hasRoom(node, wanted) ? undefined : full) }
  },
  helpedBy: (event, { claims }) => isAboutStorage(event, claims) || (event.type === 'podGone' && event.pod.claims.length > 0)
}
