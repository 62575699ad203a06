// Provides the directories that real containers write to, and safe access to them while those containers run. This works only on Linux.

export { switchDataLink } from './data-link.js'
export { depthMax, Handle, type Resolved, type ResolveOptions, resolve, unless } from './handle.js'
export { LastingDirectory, type VolumeFolders, volumeFolders, volumePaths } from './lasting-directory.js'
export { podFolderOf, podsFolderOf } from './pod-folders.js'
export { giveToGroup, measureDirectory, removeDirectory, setAccess } from './walks.js'
