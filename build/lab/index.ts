// The lab emulates several machines with Linux namespaces, for tests and benchmarks.

export { ControlPlane, type Member } from './control-plane.js'
export { Lab, rerunInOwnNetwork } from './lab.js'
export type { Machine, Ran, RunOptions } from './machine.js'
export { nodeImage, nodeRepository } from './node.js'
export type { Program } from './program.js'
export { folderOf, missingOf } from './programs.js'
