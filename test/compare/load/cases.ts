// Generates the cases from a fixed seed. Each is a Deployment behind a Service, and the load that it gets.
//
// Every choice is dealt from a shuffled deck, so that the few cases cover all of its values.

import { integerBelow, pick, seededRandom, seedFor } from '../../../lib/runtime/std/index.js'

export interface Server {
  readonly requestMillicores: number
  readonly limitMillicores: number
  readonly callCpuMs: number
  readonly listenAfterS: number
  readonly readiness?: ProbeTiming
  readonly liveness?: ProbeTiming
}

export interface ProbeTiming {
  readonly periodSeconds: number
  readonly timeoutSeconds: number
  readonly failureThreshold: number
}

export interface Load {
  /** Rates are in calls a second. */
  readonly rate: number
  readonly ramp?: { readonly toRate: number; readonly overS: number }
  readonly timeoutS: number
}

export interface LoadCase {
  readonly name: string
  readonly server: Server
  readonly replicas: number
  readonly autoscaler?: { readonly targetPercent: number; readonly maxReplicas: number }
  readonly load: Load
  /** The load starts this long after the warm-up, so that the cases meet different phases of the periodic loops. */
  readonly delayS: number
  readonly losesNode: boolean
}

const seed = 1
const caseCount = 18
/** They were drawn at random before any case was generated. Do not tune kabuki on them. */
export const sealedNames = [1, 8, 11, 12, 14, 15].map(String)

export const nodeNames = ['worker-1', 'worker-2'] as const
export const lostNode = nodeNames[1]
/** The pods have been Ready for this long before any load, which gives them metrics. */
export const warmUpS = 50
export const loadS = 180
/** The node is lost this long after the warm-up. */
export const lossAfterS = 45

/** The load as a multiple of the first pods' capacity rises from 0.5 to 2.5 in equal ratios. */
const multiples = Array.from({ length: caseCount }, (_, index) => 0.5 * 5 ** (index / (caseCount - 1)))
const roomyMaxReplicas = 24

/** Returns the card that a case gets from the named deck, which repeats the values until each case has one. */
function deal<V>(deck: string, values: readonly V[], index: number): V {
  const random = seededRandom(seedFor(seed, deck))
  const cards = Array.from({ length: caseCount }, (_, at) => ({ value: values[at % values.length], rank: random() }))
  return cards.sort((a, b) => a.rank - b.rank)[index].value
}

/** Returns the calls a second that one pod's limit allows. */
export const capacityOf = ({ limitMillicores, callCpuMs }: Server): number => limitMillicores / callCpuMs

function drawCase(index: number): LoadCase {
  const name = String(index + 1)
  const random = seededRandom(seedFor(seed, name))
  const losesNode = deal('loss', [false, false, true], index)
  // An even number of pods is spread over the two nodes in only one way.
  const replicas = losesNode ? pick(random, [2, 4]) : pick(random, [2, 3, 4])
  const server = drawServer(index)
  const targetPercent = deal('target', [undefined, undefined, 50, 60, 70, 80], index)
  const maxReplicas = pick(random, [2 * replicas, roomyMaxReplicas, roomyMaxReplicas, roomyMaxReplicas])
  const autoscaler = targetPercent && { targetPercent, maxReplicas }
  const load = drawLoad(index, replicas * capacityOf(server))
  return {
    name,
    server,
    replicas,
    ...(autoscaler && { autoscaler }),
    load,
    delayS: integerBelow(random, 15),
    losesNode
  }
}

function drawServer(index: number): Server {
  const limitMillicores = deal('limit', [20, 30, 40], index)
  const probes = deal('probes', ['none', 'readiness', 'liveness', 'both'], index)
  const drawProbe = (kind: string): ProbeTiming => ({
    periodSeconds: deal(`${kind} period`, [5, 10], index),
    timeoutSeconds: deal(`${kind} timeout`, [1, 1, 2, 3, 5], index),
    failureThreshold: deal(`${kind} threshold`, [3, 3, 5], index)
  })
  return {
    requestMillicores: Math.round(limitMillicores * deal('request', [0.5, 0.8, 1], index)),
    limitMillicores,
    callCpuMs: deal('cost', [2, 3, 4, 5, 8, 10], index),
    listenAfterS: deal('start', [0, 2, 5], index),
    ...(['readiness', 'both'].includes(probes) && { readiness: drawProbe('readiness') }),
    ...(['liveness', 'both'].includes(probes) && { liveness: drawProbe('liveness') })
  }
}

function drawLoad(index: number, capacity: number): Load {
  const rateAt = (multiple: number): number => Math.round(10 * multiple * capacity) / 10
  const multiple = deal('multiple', multiples, index)
  const overS = deal('ramp', [0, 0, 60, 120], index)
  const timeoutS = deal('timeout', [1, 2, 3, 5, 10], index)
  if (overS === 0) return { rate: rateAt(multiple), timeoutS }
  return { rate: rateAt(Math.min(0.5, multiple / 2)), ramp: { toRate: rateAt(multiple), overS }, timeoutS }
}

export const loadCases: readonly LoadCase[] = Array.from({ length: caseCount }, (_, index) => drawCase(index))

export function describeCase({ server, replicas, autoscaler, load, losesNode }: LoadCase): string {
  const multipleOf = (rate: number): string => (rate / replicas / capacityOf(server)).toFixed(2)
  const ramp = load.ramp === undefined ? '' : ` to ${multipleOf(load.ramp.toRate)} in ${load.ramp.overS} s`
  return [
    `${replicas} pods of ${server.requestMillicores}m to ${server.limitMillicores}m`,
    `${server.callCpuMs} ms a call`,
    `load ${multipleOf(load.rate)}${ramp}`,
    `timeout ${load.timeoutS} s`,
    server.readiness && 'readiness',
    server.liveness && 'liveness',
    autoscaler && `target ${autoscaler.targetPercent}% up to ${autoscaler.maxReplicas}`,
    losesNode && 'a lost node'
  ]
    .filter(Boolean)
    .join(', ')
}
