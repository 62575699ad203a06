// The playground: an interactive cluster in virtual time, and links that reproduce its runs.

export type { ActionResult } from '../manifests/index.js'
export { playgroundClusterConfig, seedDefault } from './defaults.js'
export { actionCodec, formatLink, readLink } from './link.js'
export { type ActionCodec, type PlaygroundLink, parseLink, type SimLink, writeLink } from './link-format.js'
export { type PlayerListener, PlaygroundPlayer, type PlaygroundRun, type RecordedFrame } from './player.js'
export { Playground, playgroundFactory } from './playground.js'
export type { PlannedAction } from './scripted-world.js'
export { frameMs } from './speed-controller.js'
export { SystemPlayground } from './system-playground.js'
export type { FromExperiment, FromWorld, ToExperiment, ToSim, ToWorld, WorkerScope } from './worker-messages.js'
