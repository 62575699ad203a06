// The messages between the dashboard and the workers that run simulations.

import type { FaultList } from '../../../faults/index.js'
import type { ActorInspection } from '../../../runtime/actor/index.js'
import type { TraceRecord } from '../../../runtime/trace/index.js'
import type { ExperimentProgress, SubmittedExperiment } from '../../chaos/experiment/index.js'
import type { VariantSource } from '../../study/index.js'
import type { Action } from '../actions/index.js'
import type { PlannedAction } from './interactive-simulation-base.js'
import type { Fork, PlayerResult, PlaygroundRun, RunOutline } from './player.js'
import type { SimLink } from './share-link-format.js'

/** An experiment that the page has as text, or one run of a file that the command has read. */
export type PlayedExperiment = { readonly given: SubmittedExperiment } | ServedRun

export interface ServedRun {
  /** It tells this run from those of other files, variants and seeds, and stands for it in a link. */
  readonly name: string
  readonly variant: VariantSource
  readonly seed: number
}

export type ToWorld =
  /** Only the experiments' worker takes an `experiment`. */
  | { readonly type: 'play'; readonly piece: PlaygroundRun; readonly experiment?: PlayedExperiment | undefined }
  /** The user has started to click or type, so the real simulation will soon be needed in place of the recording. */
  | { readonly type: 'load' }
  | { readonly type: 'setSpeed'; readonly speed: number }
  | { readonly type: 'playUntil'; readonly us: number }
  | { readonly type: 'perform'; readonly id: number; readonly deed: Action }
  /** Rewinds the run to `us`. Batches then carry this `branch` number until the next rewind. */
  | { readonly type: 'goOnFrom'; readonly us: number; readonly branch: number; readonly fork?: Fork | undefined }
  | { readonly type: 'listFaults' }
  | { readonly type: 'inspect'; readonly address: string }
  /** Acknowledges a batch. */
  | { readonly type: 'taken' }

export type FromWorld =
  | {
      readonly type: 'batch'
      readonly records: readonly TraceRecord[]
      readonly nowUs: number
      readonly branch: number
    }
  | { readonly type: 'paced'; readonly speed: number }
  | { readonly type: 'statusChanged'; readonly text: string }
  | { readonly type: 'did'; readonly deeds: readonly PlannedAction[]; readonly atUs: number; readonly branch: number }
  | { readonly type: 'outlined'; readonly outline: RunOutline; readonly branch: number }
  | { readonly type: 'answered'; readonly id: number; readonly answer: PlayerResult }
  | { readonly type: 'faults'; readonly list: FaultList; readonly nowMs: number }
  | { readonly type: 'inspected'; readonly inspection: ActorInspection | undefined }
  /** A heartbeat that a worker sends every second while it runs a user's code. */
  | { readonly type: 'alive' }
  | { readonly type: 'failed'; readonly reason: string }
  /** A `kabuki sim` run has finished. */
  | { readonly type: 'over'; readonly hash: string; readonly text: string }

/** The message to the worker that runs `kabuki sim`. */
export interface ToSim {
  readonly type: 'sim'
  readonly sim: SimLink['sim']
}

/** The message to the worker that runs an experiment in the simulator. */
export interface ToExperiment {
  readonly type: 'judge'
  readonly given: SubmittedExperiment
}

export type FromExperiment =
  | { readonly type: 'progress'; readonly progress: ExperimentProgress }
  | { readonly type: 'failed'; readonly reason: string }

/** The type of a worker's global scope. The DOM typings only describe that of a window. */
export interface WorkerScope<In, Out> {
  onmessage: ((event: { readonly data: In }) => void) | null
  postMessage(message: Out): void
}
