// The pure logic of Dynamic Resource Allocation that the controller, the scheduler and the kubelets share. It
// determines which devices a claim gets and which claims a pod has.

export { allocate } from './allocator.js'
export type { CapacityAmounts, DevicesInUse } from './capacity-ledger.js'
export {
  containerClaimsOf,
  deleteProtectionFinalizer,
  isCreatedFor,
  isProvidedByClaim,
  isReservedFor,
  type PodClaim,
  podClaimsOf,
  resolvePodClaim
} from './pod-claims.js'
export { type DeviceNode, DevicePools } from './pools.js'
export { isOfClass } from './selectors.js'
export { evictionTimeMs, ruleSelects } from './taints.js'
