// Volumes of the StorageClass `faulty`, which fail as disks do. This folder decides what a volume keeps and what fits in
// it. The `node` folder serves it as a FUSE file system.

export * from './protocol.js'
export { VolumeSpace } from './space.js'
export { pageBytes, type Rollback, UnsyncedData, writebackMs } from './unsynced-data.js'
