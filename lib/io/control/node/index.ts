// The socket through which commands and the control port (port.ts) reach a running cluster.

export { callControl, NotRunning } from './control-client.js'
export {
  type ControlRequest,
  controlSocketPath,
  isControlFolder,
  removeControlSocket,
  serveControl,
  serveControlInDataDir
} from './control-socket.js'
