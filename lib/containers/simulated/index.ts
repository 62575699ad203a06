// Containers that consist only of their status, for the simulator and for clusters with thousands of nodes.

export { ContainerTable, type ExistingContainer, type SimulatedShimProtocol } from './container-table.js'
export { SimulatedRuntime } from './runtime.js'
