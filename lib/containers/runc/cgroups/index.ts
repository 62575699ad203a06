// runc/cgroups: the limits of real containers, what they use, and freezing them.

export type { ContainerCgroup } from './container-cgroup.js'
export { delegationPrefix } from './delegation.js'
export { type CgroupsNode, NodeCgroups } from './node-cgroups.js'
