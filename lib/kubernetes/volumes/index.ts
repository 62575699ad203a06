// Pure functions that relate pods, claims and volumes. They are shared by the PersistentVolume controller, the
// scheduler and kubelets, which must agree on them.

export {
  attachmentName,
  hashedCsiName,
  hexHash,
  isFileShareDriver,
  requiresAttach,
  uniqueVolumeName
} from './attachment-names.js'
export {
  claimKeyOf,
  classNameOf,
  findDefaultStorageClass,
  isDelayedBinding,
  isFullyBound,
  isVolumeBoundToClaim,
  localVolumesPath,
  volumeAnnotations
} from './binding.js'
export {
  deletionAnnotationOf,
  deletionRequestsOf,
  isReleasedForDeletion,
  type LocalVolume,
  localPath,
  localProvisioners,
  localVolumeName,
  localVolumeOf,
  nodeOfVolume
} from './local-volumes.js'
export { checkVolumeSatisfiesClaim, findMatchingVolume } from './matching.js'
export { claimNameOf, claimNamesOf, isClaimOwnedBy } from './pod-claims.js'
