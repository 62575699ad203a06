// Provides the volumes of real containers, backed by real files.

export type { NodeMountNamespace } from './mount-and-unmount-safely.js'
export { NodeVolumes } from './node-volumes.js'
