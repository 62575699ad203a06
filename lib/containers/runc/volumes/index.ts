// runc/volumes: the volumes of real containers, as real files.

export { NodeVolumes, type VolumesNode } from './node-volumes.js'
