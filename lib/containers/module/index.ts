// module: the protocol of the port that runs a JS module as a container.

export {
  type ModuleMount,
  type ModuleOwner,
  type ModuleProtocol,
  type ModuleRun,
  type ModuleVolume,
  modulePort
} from './protocol.js'
