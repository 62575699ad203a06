// Computes the resources of pods and the quota usage of objects. The code is pure and does not import the kind
// definitions, so a controller's thread does not have to load them.

export {
  classOfResource,
  extendedClaimAnnotation,
  extendedOwnerOf,
  extendedUsageOf,
  isExtendedLimit
} from './extended-resources.js'
export { computeQosClass, storedQosClass } from './pod-qos.js'
export { podLimits, podRequests, podTotals } from './pod-resources.js'
export {
  describeMissingResources,
  isCountedOnly,
  isStuckTerminating,
  kindForQuotaResource,
  matchesQuotaScopes,
  type Usage,
  usageAt
} from './quota-usage.js'
