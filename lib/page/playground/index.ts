// playground: a whole cluster under virtual time that somebody plays with; a run of it as a link.

export type { Answer } from '../manifests/index.js'
export { Conductor, type Frame, type Piece } from './conductor.js'
export { linkText, type PlaygroundLink, readLink, type SimLink, seedDefault } from './link.js'
export { frameMs } from './pacing.js'
export { type PlannedAction, Playground, playgroundShape } from './playground.js'
export type { FromWorld, ToSim, ToWorld, WorkerScope } from './world-messages.js'
