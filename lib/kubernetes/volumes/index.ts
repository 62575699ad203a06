// Pure functions that relate pods, claims and volumes. They are shared by the PersistentVolume controller, the
// scheduler and kubelets, which must agree on them.

export { attachmentName, hashName, hexHash, isAttached, uniqueVolumeName } from './attaching.js'
export { annotations, classNameOf, isDelayed, isFor, isFullyBound, keyOf, localVolumesPath, markedDefault } from './binding.js'
export { matchingVolume, unfitness } from './matching.js'
export { claimNameOf, claimNamesOf, isClaimedBy } from './pod-claims.js'
