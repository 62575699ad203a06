// The playground: an interactive cluster in virtual time, and links that reproduce its runs.

export type { ActionResult } from '../manifests/index.js'
export { type PlayerListener, PlaygroundPlayer, type PlaygroundRun, type RecordedFrame } from './conductor.js'
export { actionCodec, formatLink, readLink } from './link.js'
export { type ActionCodec, type PlaygroundLink, parseLink, type SimLink, writeLink } from './link-format.js'
export { frameMs } from './pacing.js'
export { Playground, playgroundFactory } from './playground.js'
export type { PlannedAction } from './scripted-world.js'
export { playgroundClusterConfig, seedDefault } from './setting.js'
export { SystemPlayground } from './system-playground.js'
export type { FromExperiment, FromWorld, ToExperiment, ToSim, ToWorld, WorkerScope } from './world-messages.js'
