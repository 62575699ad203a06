// Provides the directories that real containers write to, and safe access to them while those containers run. This
// works only on Linux.

export { switchDataLink } from './atomic-writer.js'
export {
  depthMax,
  ignoreErrors,
  PathHandle,
  type ResolvedPath,
  type ResolveOptions,
  resolveBeneath
} from './descriptor-based-file-handle.js'
export { PersistentDirectory, type VolumeFolders, volumeFolders, volumePaths } from './persistent-volume-directory.js'
export { podFolderOf, podsFolderOf } from './pod-folders.js'
export {
  measureDirectory,
  measureUsage,
  removeDirectory,
  setAccess,
  setVolumeOwnership
} from './recursive-operations.js'
