// stand-in: the runtime whose containers are actors that play stand-in images.

export { ActorRuntime } from './actor-runtime.js'
export { ContainerClient } from './client.js'
export { attachToLog } from './log-attachment.js'
export { LogBuffer } from './log-buffer.js'
export { LogStream } from './log-stream.js'
export { type Neighbour, neighboursOf } from './neighbours.js'
export { ownFiles } from './own-files.js'
export { ContainerPorts } from './ports.js'
export type { Surroundings } from './program.js'
export { ContainerPrograms } from './programs.js'
export {
  type ContainerEvents,
  type ContainerProtocol,
  type ContainersProtocol,
  containerAddress,
  containersThread,
  signalNumbers,
  signalOf,
  type Told
} from './protocol.js'
export { containerReport } from './report.js'
export { containerSecrets } from './secrets.js'
export { ContainerShell, mainRun } from './shell.js'
export { setVolumes, shellVolume } from './shell-volume.js'
export { withMessage } from './termination-message.js'
export { WorkMeter } from './work-meter.js'
