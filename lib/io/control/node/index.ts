// The socket through which commands and the control port (port.ts) reach a running cluster.

export {
  type ControlRequest,
  callControl,
  controlSocketPath,
  isControlFolder,
  NotRunning,
  removeControlSocket,
  serveControl,
  serveControlInDataDir
} from './control-socket.js'
