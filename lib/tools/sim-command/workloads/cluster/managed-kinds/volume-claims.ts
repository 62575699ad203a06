// PersistentVolumeClaims that compete for volumes that already exist. Each volume goes to the first claim only.

import { resources } from '../../../../../kubernetes/client/index.js'
import type { PersistentVolume, PersistentVolumeClaim } from '../../../../../kubernetes/kinds/index.js'
import { describeMismatch, type ManagedKind } from './managed-kind.js'

const storageClassName = 'shelf'
const size = { storage: '1Mi' }
const accessModes = ['ReadWriteOnce']
const relabelPatch: ManagedKind['patch'] = randomBelow => ({ metadata: { labels: { at: String(randomBelow(100)) } } })

export const volumes: ManagedKind<PersistentVolume> = {
  resource: resources.persistentVolumes,
  name: 'volume',
  make: name => ({ spec: { storageClassName, accessModes, capacity: size, hostPath: { path: `/${name}` } } }),
  patch: relabelPatch,
  findProblems: () => []
}

export const claims: ManagedKind<PersistentVolumeClaim> = {
  resource: resources.persistentVolumeClaims,
  name: 'claim',
  make: () => ({ spec: { accessModes, storageClassName, resources: { requests: size } } }),
  patch: relabelPatch,
  findProblems(claim, { volumes: allVolumes }) {
    if (claim.spec.storageClassName !== storageClassName) return []
    const boundVolume = allVolumes.find(({ spec }) => spec.claimRef?.uid === claim.metadata.uid)
    const free = allVolumes.find(
      ({ spec, status }) => spec.storageClassName === storageClassName && status?.phase === 'Available'
    )
    const expected = boundVolume ?? free
    const actual = `${claim.status?.phase} ${claim.spec.volumeName ?? ''}`
    return describeMismatch(claim, actual, expected === undefined ? 'Pending ' : `Bound ${expected.metadata.name}`)
  }
}
