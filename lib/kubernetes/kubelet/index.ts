// The kubelet plans the actions for each pod on its node, starts and stops containers accordingly, and reports their
// status.

export { assembleKubelet, type KubeletComponents, kubeletPortKinds, type RuntimeListener } from './component-wiring.js'
export * from './container-runtime-interface.js'
export { containersOf } from './container-state-snapshot.js'
export { capabilityNames, defaultCapabilities } from './containers/groups-and-capabilities.js'
export { findLogSource } from './containers/select-container-run-for-logs.js'
export type { StarvedResource } from './eviction/thresholds.js'
export { UsageMeter } from './node/container-resource-usage.js'
export { NodeRuntimes } from './node/runtime-selection.js'
export type { ShutdownGrace } from './node/shutdown.js'
export type { KubeletOptions } from './options.js'
export { type PodEffect, type PodFault, PodFaults, type PodSelection } from './pod-faults.js'
export { PodAddressAllocator } from './pods/pod-address-allocator.js'
export type { ExecQuery, LogQuery, PodQuery } from './server/pod-log-and-exec-queries.js'
export type { KubeletTiming } from './timing.js'
