// devices: which devices claims get, and which claims pods have: what controller, scheduler and kubelets must agree on. Pure.

export { allocate } from './allocator.js'
export { claimOf, isMadeFor, isReservedFor, type PodClaim, protection } from './pod-claims.js'
export { type DeviceNode, DevicePools } from './pools.js'
