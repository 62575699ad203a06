// usage: what objects take: the resources of pods, and what counts for quotas. Pure, and without the rules of kinds: a controller's
// thread does not have to load those.

export { classOfResource, extendedClaimAnnotation, extendedOwnerOf, extendedUsageOf, isExtendedLimit } from './extended-resources.js'
export { podQuality, storedQuality } from './pod-quality.js'
export { podLimits, podRequests, podTotals } from './pod-resources.js'
export { countedKind, countsFor, isCountedOnly, type Usage, unstated, usageOf } from './quota-usage.js'
