// Provides the directories that real containers write to, and safe access to them while those containers run. This works only on Linux.

export { switchDataLink } from './data-link.js'
export { depthMax, ignoreErrors, PathHandle, type ResolvedPath, type ResolveOptions, resolveBeneath } from './handle.js'
export { PersistentDirectory, type VolumeFolders, volumeFolders, volumePaths } from './lasting-directory.js'
export { podFolderOf, podsFolderOf } from './pod-folders.js'
export { measureDirectory, removeDirectory, setAccess, setVolumeOwnership } from './walks.js'
