// The pure logic of Dynamic Resource Allocation that the controller, the scheduler and the kubelets share. It
// determines which devices a claim gets and which claims a pod has.

export { allocate } from './allocator.js'
export type { Amounts, InUse } from './ledger.js'
export { claimOf, containerClaimsOf, isClaimed, isMadeFor, isReservedFor, type PodClaim, podClaimsOf, protection } from './pod-claims.js'
export { type DeviceNode, DevicePools } from './pools.js'
export { isOfClass } from './selectors.js'
export { evictionMs, ruleSelects } from './taints.js'
