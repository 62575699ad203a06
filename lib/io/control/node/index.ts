// control/node: the control port on threads, and the socket by which commands reach a running program.

export {
  type ControlRequest,
  callControl,
  controlSocketPath,
  NotRunning,
  removeControlSocket,
  serveControl,
  serveControlOf
} from './control-socket.js'
