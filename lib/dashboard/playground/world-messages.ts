// The messages between the page and the workers that run simulations.

import type { GivenExperiment, Progress } from '../../chaos/experiment/index.js'
import type { FaultList } from '../../faults/index.js'
import type { TraceRecord } from '../../runtime/trace/index.js'
import type { Action } from '../actions/index.js'
import type { Piece } from './conductor.js'
import type { Answer } from './index.js'
import type { SimLink } from './link-format.js'
import type { PlannedAction } from './scripted-world.js'

export type ToWorld =
  | { readonly type: 'play'; readonly piece: Piece }
  /** Somebody has begun to click or type: what a recording stood in for is needed soon. */
  | { readonly type: 'load' }
  | { readonly type: 'setSpeed'; readonly speed: number }
  | { readonly type: 'playUntil'; readonly us: number }
  | { readonly type: 'perform'; readonly id: number; readonly deed: Action }
  /** What is told from then on belongs to that branch of events. */
  | { readonly type: 'goOnFrom'; readonly us: number; readonly branch: number }
  | { readonly type: 'listFaults' }
  /** A batch was taken in. */
  | { readonly type: 'taken' }

export type FromWorld =
  | { readonly type: 'batch'; readonly records: readonly TraceRecord[]; readonly nowUs: number; readonly branch: number }
  | { readonly type: 'paced'; readonly speed: number }
  | { readonly type: 'told'; readonly text: string }
  | { readonly type: 'did'; readonly deeds: readonly PlannedAction[] }
  | { readonly type: 'answered'; readonly id: number; readonly answer: Answer }
  | { readonly type: 'faults'; readonly list: FaultList; readonly nowMs: number }
  /** Each second, from a worker that runs a user's code. */
  | { readonly type: 'alive' }
  | { readonly type: 'failed'; readonly reason: string }
  /** A run of `kabuki sim` is over. */
  | { readonly type: 'over'; readonly hash: string; readonly text: string }

/** To the worker that runs `kabuki sim`. */
export interface ToSim {
  readonly type: 'sim'
  readonly sim: SimLink['sim']
}

/** To the worker that runs an experiment in the simulator. */
export interface ToExperiment {
  readonly given: GivenExperiment
  /** Somebody looks at the run itself. */
  readonly isRecorded: boolean
}

export type FromExperiment =
  | { readonly type: 'progress'; readonly progress: Progress; readonly records: readonly TraceRecord[] }
  | { readonly type: 'failed'; readonly reason: string }

/** What a worker's global scope is to it: the types of browsers know only that of pages. */
export interface WorkerScope<In, Out> {
  onmessage: ((event: { readonly data: In }) => void) | null
  postMessage(message: Out): void
}
