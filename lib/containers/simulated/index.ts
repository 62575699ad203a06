// simulated: the runtime whose containers are nothing but their status, for nodes by the thousand.

export { SimulatedRuntime } from './runtime.js'
