// Provides the volumes of real containers, backed by real files.

export type { NodeMountNamespace } from './node-mounts.js'
export { NodeVolumes } from './node-volumes.js'
