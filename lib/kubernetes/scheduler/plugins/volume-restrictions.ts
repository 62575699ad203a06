// The VolumeRestrictions plugin ensures that only one pod at a time uses a ReadWriteOncePod claim.

import { type Plugin, rejection } from '../framework/plugin.js'
import { isRelevantStorageEvent } from './volume-binding.js'

const claimInUse = rejection(
  'node has pod using PersistentVolumeClaim with the same name and ReadWriteOncePod access mode',
  true
)

export const volumeRestrictions: Plugin = {
  name: 'VolumeRestrictions',
  filter: ({ claims }, { storage }) => {
    const exclusive = claims.length === 0 ? [] : storage.exclusive(claims)
    return exclusive.length === 0
      ? undefined
      : { filter: () => (exclusive.some(key => storage.users(key) > 0) ? claimInUse : undefined) }
  },
  helpedBy: (event, { claims }) =>
    isRelevantStorageEvent(event, claims) ||
    (event.type === 'podGone' && event.pod.claims.some(key => claims.includes(key)))
}
