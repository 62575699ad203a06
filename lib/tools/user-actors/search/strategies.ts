// Defines the strategies of the search. Each run follows one strategy, because faults of different kinds interfere with
// each other. For example, a bug that needs two precise crashes is rarely triggered while half of the messages are lost
// (swarm testing: Groce et al., 2012).

import type { ActionName } from '../fault-steps/index.js'

export interface FaultProfile {
  /** An action that is listed twice is twice as likely. */
  readonly actions: readonly ActionName[]
  /**
   * The number of rules, and the probability that a rule fires at an event, are picked at random from these two lists.
   */
  readonly ruleCounts: readonly number[]
  readonly probabilities: readonly number[]
  /**
   * What a rule targets. `class` is any one event class, `rare` is one class with a preference for rare ones, and `all`
   * is every message that is sent.
   */
  readonly scope: 'class' | 'rare' | 'all'
  /**
   * The base duration of a fault, as a multiple of a timeout sampled from the user's timers. Each rule's typical
   * duration is one to eight times this long.
   */
  readonly timeouts: number
}

const highProbabilities = [0.4, 0.7, 0.9]
const lowProbabilities = [0.25, 0.45, 0.6]

export const faultProfiles = {
  /** A crash with an immediate restart loses what was not saved, and disturbs little else. */
  restart: {
    actions: ['kill', 'power'],
    ruleCounts: [1, 2, 4],
    probabilities: highProbabilities,
    scope: 'rare',
    timeouts: 0
  },
  /** One machine is unavailable for long enough that the others act without it. */
  outage: {
    actions: ['kill', 'power', 'cut', 'cut', 'pause'],
    ruleCounts: [2, 3, 4, 6],
    probabilities: highProbabilities,
    scope: 'class',
    timeouts: 0.4
  },
  message: {
    actions: ['drop', 'hold', 'hold', 'duplicate', 'repeat'],
    ruleCounts: [1, 2, 3],
    probabilities: highProbabilities,
    scope: 'rare',
    timeouts: 0.4
  },
  /** Lost and late messages make rounds and elections overlap. */
  noise: {
    actions: ['drop', 'hold'],
    ruleCounts: [1, 1, 2],
    probabilities: lowProbabilities,
    scope: 'all',
    timeouts: 0.1
  },
  echo: {
    actions: ['duplicate', 'repeat'],
    ruleCounts: [1],
    probabilities: lowProbabilities,
    scope: 'all',
    timeouts: 0.1
  }
} as const satisfies Record<string, FaultProfile>

export type FaultProfileName = keyof typeof faultProfiles

export interface SearchStrategy {
  readonly profiles: readonly FaultProfileName[]
  /**
   * The possible lengths of the fault period, as multiples of a timeout sampled from the user's timers. Races are most
   * likely near the start of a run, and short runs are also the cheapest.
   */
  readonly lengths: readonly number[]
  readonly weight: number
}

export const strategies: readonly SearchStrategy[] = [
  { profiles: ['outage'], lengths: [6, 9], weight: 6 },
  { profiles: ['restart'], lengths: [3, 6], weight: 1 },
  { profiles: ['message'], lengths: [3, 6], weight: 2 },
  { profiles: ['noise'], lengths: [1.5, 3, 6], weight: 1 },
  { profiles: ['noise', 'echo'], lengths: [1.5, 3, 6], weight: 1.5 },
  { profiles: ['restart', 'noise'], lengths: [1.5, 1.5, 1.5, 1.5, 4], weight: 12 },
  { profiles: ['restart', 'message'], lengths: [1.5, 3, 6], weight: 4 },
  { profiles: ['restart', 'outage'], lengths: [1.5, 3, 6], weight: 3 },
  { profiles: ['outage', 'message'], lengths: [3, 6], weight: 2 },
  { profiles: ['outage', 'noise'], lengths: [1.5, 4], weight: 1 }
]
