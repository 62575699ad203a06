// control: the port by which an actor asks a running cluster what commands ask.

export { type ControlCall, type ControlProtocol, controlPort } from './protocol.js'
