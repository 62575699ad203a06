// Defines the strategies of the search. Each run follows one strategy, because faults of different kinds interfere with
// each other. For example, a bug that needs two precise crashes is rarely triggered while half of the messages are lost
// (swarm testing: Groce et al., 2012).

import type { ActionName } from '../steps/index.js'

export interface Theme {
  /** An action that is listed twice is twice as likely. */
  readonly actions: readonly ActionName[]
  /** The number of rules, and the probability that a rule fires at an event, are picked at random from these two lists. */
  readonly counts: readonly number[]
  readonly chances: readonly number[]
  /** Whether a rule targets any one class of events, preferably a rare class, or all messages. */
  readonly aim: 'class' | 'rare' | 'all'
  /** The minimum duration of a fault, as a multiple of the system's timeout. A fault lasts up to eight times this long. */
  readonly timeouts: number
}

const high = [0.4, 0.7, 0.9]
const low = [0.25, 0.45, 0.6]

export const themes = {
  /** A crash with an immediate restart loses what was not saved, and disturbs little else. */
  restart: { actions: ['kill', 'power'], counts: [1, 2, 4], chances: high, aim: 'rare', timeouts: 0 },
  /** One machine is unavailable for long enough that the others act without it. */
  outage: { actions: ['kill', 'power', 'cut', 'cut', 'pause'], counts: [2, 3, 4, 6], chances: high, aim: 'class', timeouts: 0.4 },
  message: { actions: ['drop', 'hold', 'hold', 'duplicate', 'repeat'], counts: [1, 2, 3], chances: high, aim: 'rare', timeouts: 0.4 },
  /** Lost and late messages make rounds and elections overlap. */
  noise: { actions: ['drop', 'hold'], counts: [1, 1, 2], chances: low, aim: 'all', timeouts: 0.1 },
  echo: { actions: ['duplicate', 'repeat'], counts: [1], chances: low, aim: 'all', timeouts: 0.1 }
} as const satisfies Record<string, Theme>

export type ThemeName = keyof typeof themes

export interface Strategy {
  readonly themes: readonly ThemeName[]
  /**
   * The possible lengths of the fault period, as multiples of the system's timeout. Races are most likely near the
   * start of a run, and short runs are also the cheapest.
   */
  readonly lengths: readonly number[]
  readonly weight: number
}

export const strategies: readonly Strategy[] = [
  { themes: ['outage'], lengths: [6, 9], weight: 6 },
  { themes: ['restart'], lengths: [3, 6], weight: 1 },
  { themes: ['message'], lengths: [3, 6], weight: 2 },
  { themes: ['noise'], lengths: [1.5, 3, 6], weight: 1 },
  { themes: ['noise', 'echo'], lengths: [1.5, 3, 6], weight: 1.5 },
  { themes: ['restart', 'noise'], lengths: [1.5, 1.5, 1.5, 1.5, 4], weight: 12 },
  { themes: ['restart', 'message'], lengths: [1.5, 3, 6], weight: 4 },
  { themes: ['restart', 'outage'], lengths: [1.5, 3, 6], weight: 3 },
  { themes: ['outage', 'message'], lengths: [3, 6], weight: 2 },
  { themes: ['outage', 'noise'], lengths: [1.5, 4], weight: 1 }
]
