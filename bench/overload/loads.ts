// Generates the mixed loads. The seed was drawn at random before any load ran, and every third load is sealed: the
// model was never tuned on it.

import { pick, seededRandom } from '../../lib/runtime/std/index.js'
import type { Shape } from './objects.js'
import type { Encoding, Outcomes } from './user-client.js'

/** `select` lists a tenth of the objects by a label, and `create` makes small ConfigMaps in another namespace. */
export type Verb = 'get' | 'list' | 'select' | 'patch' | 'create'

export interface Load {
  readonly name: string
  readonly isSealed: boolean
  readonly cores: number
  readonly shape: Shape
  readonly objectCount: number
  readonly watchers: number
  readonly encoding: Encoding
  /** The relative rate of each verb. */
  readonly mix: readonly (readonly [Verb, number])[]
}

/** What happened to a load at one rate, and to a bystander who reads one small object meanwhile. */
export interface Trial {
  readonly load: Omit<Outcomes, 'medianMs'>
  readonly bystanderMs: number
}

/** Flow control lends seats anew every ten seconds, so an overload is measured only after it has lasted longer. */
export const trialTimes = { half: { leadInS: 0, measuredS: 5 }, twice: { leadInS: 12, measuredS: 8 } } as const
export type TrialTime = (typeof trialTimes)[keyof typeof trialTimes]

/** What the control plane had of the machine: the cores that the generator and the host left, and their speed. */
export interface Machine {
  readonly cpus: number
  readonly probeMs: number
}

export const timeoutS = 5
export const bystanderRate = 4

const seed = 3047380
const loadCount = 30
const shapes: readonly Shape[] = [
  ...[0, 10, 30, 60].map(size => ({ resource: 'pods' as const, size })),
  ...[2, 15].map(size => ({ resource: 'configmaps' as const, size }))
]
const weights: Readonly<Record<Verb, readonly number[]>> = {
  get: [5, 20, 50],
  list: [1, 3, 10],
  select: [2, 10],
  patch: [3, 10, 30],
  create: [3, 10]
}
const verbs = Object.keys(weights) as Verb[]

export function generateLoads(): Load[] {
  const random = seededRandom(seed)
  return Array.from({ length: loadCount }, (_, index) => {
    const chosen = new Set<Verb>()
    const verbCount = pick(random, [2, 3, 4])
    while (chosen.size < verbCount) chosen.add(pick(random, verbs))
    return {
      name: `load ${index + 1}`,
      isSealed: index % 3 === 2,
      cores: pick(random, [1, 1, 2]),
      shape: pick(random, shapes),
      objectCount: pick(random, [100, 300, 1000]),
      watchers: chosen.has('patch') ? pick(random, [0, 10, 50, 200]) : 0,
      encoding: pick(random, ['json', 'json', 'protobuf'] as const),
      mix: [...chosen].map(verb => [verb, pick(random, weights[verb])] as const)
    }
  })
}

/** Splits a total rate among the load's verbs. */
export function ratesOf({ mix }: Load, rate: number): (readonly [Verb, number])[] {
  const total = mix.reduce((sum, [, weight]) => sum + weight, 0)
  return mix.map(([verb, weight]) => [verb, (rate * weight) / total])
}

export const describeLoad = ({ cores, shape, objectCount, watchers, encoding, mix }: Load): string =>
  `${mix.map(([verb, weight]) => `${weight} ${verb}`).join(', ')}; ${objectCount} ${shape.resource} of size ${shape.size}, ${encoding}, ${watchers} watchers, ${cores} cores`
