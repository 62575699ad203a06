// Volumes of the StorageClass `faulty`, which fail as disks do. This folder decides what a volume keeps and what fits
// in it. The `node` folder serves it as a FUSE file system.

export { type Damage, isSelected, planCorruption } from './corruption.js'
export { pageBytes, type Rollback } from './dirty-file.js'
export { Journal, writebackMs } from './journal.js'
export { podPathsOf } from './pod-paths.js'
export * from './protocol.js'
export { VolumeSpace } from './space.js'
export { SyncGroups } from './sync-groups.js'
