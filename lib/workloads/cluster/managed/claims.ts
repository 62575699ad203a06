// PersistentVolumeClaims that compete for volumes that already exist. Each volume goes to the first claim only.

import { resources } from '../../../kubernetes/client/index.js'
import type { PersistentVolume, PersistentVolumeClaim } from '../../../kubernetes/kinds/index.js'
import { differing, type ManagedKind } from './managed-kind.js'

const storageClassName = 'shelf'
const size = { storage: '1Mi' }
const accessModes = ['ReadWriteOnce']
const relabelled: ManagedKind['patch'] = below => ({ metadata: { labels: { at: String(below(100)) } } })

export const volumes: ManagedKind<PersistentVolume> = {
  resource: resources.persistentVolumes,
  name: 'volume',
  make: name => ({ spec: { storageClassName, accessModes, capacity: size, hostPath: { path: `/${name}` } } }),
  patch: relabelled,
  missing: () => []
}

export const claims: ManagedKind<PersistentVolumeClaim> = {
  resource: resources.persistentVolumeClaims,
  name: 'claim',
  make: () => ({ spec: { accessModes, storageClassName, resources: { requests: size } } }),
  patch: relabelled,
  missing(claim, { volumes: all }) {
    if (claim.spec.storageClassName !== storageClassName) return []
    const own = all.find(({ spec }) => spec.claimRef?.uid === claim.metadata.uid)
    const free = all.find(({ spec, status }) => spec.storageClassName === storageClassName && status?.phase === 'Available')
    const wanted = own ?? free
    const found = `${claim.status?.phase} ${claim.spec.volumeName ?? ''}`
    return differing(claim, found, wanted === undefined ? 'Pending ' : `Bound ${wanted.metadata.name}`)
  }
}
