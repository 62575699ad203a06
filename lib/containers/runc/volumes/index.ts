// runc/volumes: the volumes of real containers, as real files.

export { type BindMount, NodeVolumes, type VolumesNode } from './node-volumes.js'
