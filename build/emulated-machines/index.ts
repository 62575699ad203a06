// The lab emulates several machines with Linux namespaces, for tests and benchmarks.

export { ControlPlane, type ControlPlaneMember } from './control-plane.js'
export { findProgramFolder, missingProgramsMessage } from './find-executables.js'
export { nodeImage, nodeRepository } from './kubeadm-node.js'
export type { CommandResult, Machine, MachineRunOptions } from './machine.js'
export { Lab, rerunInOwnNetwork } from './network-of-machines.js'
export type { LabProgram } from './running-program-handle.js'
