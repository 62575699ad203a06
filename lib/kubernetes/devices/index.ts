// devices: which devices claims get, and which claims pods have: what controller, scheduler and kubelets must agree on. Pure.

export { allocate } from './allocator.js'
export type { Amounts, InUse } from './ledger.js'
export { claimOf, containerClaimsOf, isClaimed, isMadeFor, isReservedFor, type PodClaim, podClaimsOf, protection } from './pod-claims.js'
export { type DeviceNode, DevicePools } from './pools.js'
export { isOfClass } from './selectors.js'
export { evictionMs, ruleSelects } from './taints.js'
