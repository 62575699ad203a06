// A container runtime whose containers consist only of their status, for clusters with thousands of nodes.

export { SimulatedRuntime } from './runtime.js'
