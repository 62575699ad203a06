// control: the port by which an actor calls the main thread.

export { type ControlCall, type ControlProtocol, controlPort } from './protocol.js'
