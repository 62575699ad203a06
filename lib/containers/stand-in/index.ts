// stand-in: the runtime whose containers are actors that play stand-in images.

export { type ContainerArgs, StandInContainer } from './container.js'
export type { GivenProgram } from './host-program.js'
export { attachToLog } from './log-attachment.js'
export { type Neighbour, neighboursOf } from './neighbours.js'
export { programFolders, shareWithProgram } from './program-volumes.js'
export {
  type ContainerEvents,
  type ContainerProtocol,
  type ContainersProtocol,
  containerAddress,
  containersThread,
  type Told
} from './protocol.js'
export { shellVolume } from './runs.js'
export { mainRun } from './shell.js'
export { StandInRuntime } from './stand-in-runtime.js'
