// The runtime that runs real images with runc. This module does no I/O. The code that does is in the `node`, `cgroups`
// and `volumes` folders.

export { hasKnownRaces, isReservedPath } from './confinement.js'
export { type ContainerNotifications, RuncContainer, type RuncContainerArgs } from './container.js'
export { PendingOperations } from './count-pending-operations.js'
export { askRuncPort, relayImagePull } from './kubelet-request-forwarding.js'
export { RuncContainers } from './machine-containers.js'
export { buildOciSpec, execProcessOf, type OciMount, type OciProcess, type SpecInputs } from './oci-spec.js'
export * from './protocol.js'
export { sigkill, signalNumber } from './signals.js'
export { resolveUser } from './user.js'
