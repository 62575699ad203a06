// runc/cgroups: the limits of real containers, what they use, and freezing them.

export { delegationPrefix } from './delegation.js'
export { NodeCgroups } from './node-cgroups.js'
