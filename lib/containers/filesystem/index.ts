// Implements the filesystem that a stand-in container sees, including its root, its mounts and its volumes on the host's disk.

export { podsFolderOf, volumeFolders } from '../directories/index.js'
export { newRoot, type RunFiles } from './container-root.js'
export { FileFault, type FileNode, FileTree, faultTexts, type Inode, root } from './file-tree.js'
export { type FileStat, FileView } from './file-view.js'
export { HostTree } from './host-tree.js'
export { namespaceOf, viewOf } from './mount-points.js'
export { format, formatOf, Mount, type Spot } from './mounts.js'
export { provideSubPath } from './sub-paths.js'
export { ShellVolumes, volumeBytesMax } from './volumes/volumes.js'
