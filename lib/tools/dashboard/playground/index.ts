// The playground: an interactive cluster in virtual time, and links that reproduce its runs.

export type { ActionResult } from '../manifests/index.js'
export { playgroundClusterConfig, type Replicas, replicasDefault, replicasMax, seedDefault } from './defaults.js'
export type { PlannedAction } from './interactive-simulation-base.js'
export { type PlayerListener, PlaygroundPlayer, type PlaygroundRun, type RecordedFrame } from './player.js'
export { Playground, playgroundFactory } from './playground.js'
export { actionCodec, formatLink, readLink } from './share-link-actions.js'
export { type ActionCodec, type PlaygroundLink, parseLink, type SimLink, writeLink } from './share-link-format.js'
export { frameMs } from './speed-controller.js'
export { SystemPlayground } from './user-actors-playground.js'
export type { FromExperiment, FromWorld, ToExperiment, ToSim, ToWorld, WorkerScope } from './worker-messages.js'
