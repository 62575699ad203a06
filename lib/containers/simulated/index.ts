// simulated: the runtime whose containers are timers and do nothing.

export { SimulatedRuntime } from './runtime.js'
