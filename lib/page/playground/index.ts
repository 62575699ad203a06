// playground: a whole cluster under virtual time that somebody plays with; a run of it as a link.

export type { Answer } from '../manifests/index.js'
export { type Audience, Conductor, type Frame, type Piece } from './conductor.js'
export type { Cue } from './cue.js'
export { linkText, type PlaygroundLink, readLink, type SimLink, type SimOptions, seedDefault } from './link.js'
export { frameMs } from './pacing.js'
export {
  type DoneAction,
  type PlannedAction,
  Playground,
  type PlaygroundCast,
  type PlaygroundChild,
  type PlaygroundMachine,
  type PlaygroundOptions,
  playgroundShape
} from './playground.js'
export type { FromWorld, ToSim, ToWorld, WorkerScope } from './world-messages.js'
