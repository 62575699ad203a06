// Implements the filesystem that a stand-in container sees, including its root, its mounts and its volumes on the
// host's disk.

export { podsFolderOf, volumeFolders } from '../directories/index.js'
export { type ContainerFiles, createContainerRoot } from './container-root.js'
export { HostTree } from './host-directory-tree.js'
export { errnoMessages, FileError, type FileNode, FileTree, type Inode, rootOwner } from './in-memory-filesystem.js'
export { mountNamespaceOf, rootViewOf } from './mount-points.js'
export { filesystemOnDevice, Mount, type MountLocation, makeFilesystem } from './mounts.js'
export { type FileStat, FileView } from './process-filesystem-view.js'
export { prepareSubPath } from './sub-paths.js'
export { ShellVolumes, volumeBytesMax } from './volumes/volumes.js'
