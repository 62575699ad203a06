// The playground: an interactive cluster in virtual time, and links that reproduce its runs.

export type { Answer } from '../manifests/index.js'
export { type Audience, Conductor, type Frame, type Piece } from './conductor.js'
export { linkText, readLink, spelling } from './link.js'
export { type PlaygroundLink, parseLink, type SimLink, type Spelling, writeLink } from './link-format.js'
export { frameMs } from './pacing.js'
export { Playground, playgroundsOf } from './playground.js'
export type { PlannedAction } from './scripted-world.js'
export { playgroundShape, seedDefault } from './setting.js'
export { SystemPlayground } from './system-playground.js'
export type { FromExperiment, FromWorld, ToExperiment, ToSim, ToWorld, WorkerScope } from './world-messages.js'
