// The lab emulates several machines with Linux namespaces, for tests and benchmarks.

export { ControlPlane, type ControlPlaneMember } from './control-plane.js'
export { Lab, rerunInOwnNetwork } from './lab.js'
export type { CommandResult, Machine, MachineRunOptions } from './machine.js'
export { nodeImage, nodeRepository } from './node.js'
export type { LabProgram } from './program.js'
export { findProgramFolder, missingProgramsMessage } from './programs.js'
