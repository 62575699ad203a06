// The StorageObjectInUseProtection plugin adds a finalizer that keeps a storage object while pods, claims or volumes
// use it. The storage protection controller removes the finalizer afterwards.

import type { AdmissionPlugin } from '../plugin.js'

const finalizers: Readonly<Record<string, string>> = {
  persistentvolumeclaims: 'kubernetes.io/pvc-protection',
  persistentvolumes: 'kubernetes.io/pv-protection',
  volumeattributesclasses: 'kubernetes.io/vac-protection'
}

export const storageProtection: AdmissionPlugin = {
  name: 'StorageObjectInUseProtection',
  handles: [
    { operations: ['CREATE'], group: '', resources: ['persistentvolumeclaims', 'persistentvolumes'] },
    { operations: ['CREATE'], group: 'storage.k8s.io', resources: ['volumeattributesclasses'] }
  ],
  admit(_context, { call, object }) {
    const finalizer = finalizers[call.target.resource]
    if (object === undefined || finalizer === undefined || object.metadata.finalizers?.includes(finalizer)) return
    object.metadata.finalizers = [...(object.metadata.finalizers ?? []), finalizer]
  }
}
