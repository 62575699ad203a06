// control/node: the socket by which commands, and the real control port (port.ts), reach a running cluster.

export {
  type ControlRequest,
  callControl,
  controlSocketPath,
  isControlFolder,
  NotRunning,
  removeControlSocket,
  serveControl,
  serveControlOf
} from './control-socket.js'
