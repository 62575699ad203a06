// program: a program of the host as an image: what a pod may ask of it, and the protocol of the port that runs it.

export { forwarded } from './forwarded.js'
export { argvOfProgram, type ProgramImage, refusalToRun } from './image.js'
export { portVariables, programPorts } from './port-variables.js'
export * from './protocol.js'
