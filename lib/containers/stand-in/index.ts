// The container runtime whose containers are actors that run stand-in images.

export { attachToLog } from './attach-to-log-output.js'
export { type ContainerArgs, StandInContainer } from './container.js'
export { StandInContainers, type StandInContainersOptions } from './machine-containers.js'
export { MachineVolumes } from './machine-volumes.js'
export type {
  ContainerProtocol,
  ProcessSignal,
  ShimProtocol
} from './protocol.js'
export { mainRunId } from './shell.js'
export { StandInRuntime } from './stand-in-runtime.js'
export type { VisibleProcess } from './visible-processes.js'
