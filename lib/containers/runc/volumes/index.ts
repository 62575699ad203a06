// Provides the volumes of real containers, backed by real files.

export { NodeVolumes } from './node-volumes.js'
export type { NodeMountNamespace } from './volumes-node.js'
