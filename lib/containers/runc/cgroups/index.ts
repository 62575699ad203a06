// Uses cgroups to limit, measure and freeze real containers.

export { delegationPrefix } from './delegation.js'
export { NodeCgroups } from './node-cgroups.js'
