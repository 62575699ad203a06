// Defines images that run a host program, the limits on pods that use these images, and the protocol of the I/O port
// that runs the programs.

export type { ProgramImage } from '../../kubernetes/topology/index.js'
export { argvOfProgram, checkProgramPermissions, withOnlyPermitted } from './host-program-image.js'
export { portVariables, programPorts } from './port-variables.js'
export * from './protocol.js'
export { rewriteServiceAddresses } from './rewrite-service-addresses.js'
