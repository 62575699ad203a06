// Draws what a user might do in the playground: faults, heals, changes of objects, advances and long waits.
//
// A sequence is plain data that depends only on its seed, so it can be played on any cluster with the playground's
// machines. Some of its actions are rejected, or wait through an outage, as those of a user do.

import { seededRandom } from '../../../../../lib/runtime/std/index.js'
import { type Action, readAction } from '../../../../../lib/tools/dashboard/actions/index.js'
import type { ScriptedWorld } from '../../../../../lib/tools/dashboard/playground/index.js'
import { webManifest } from './fixture-cluster.js'

/** A simulation runs through an advance as through a wait. A cluster on threads moves its clock instead. */
export type Move =
  { readonly type: 'act'; readonly action: Action } | { readonly type: 'wait' | 'advance'; readonly forMs: number }

export interface SequenceOptions {
  /** The number of actions after the first one, which applies the Deployment `web`. */
  readonly actions?: number
  /** No wait or advance is longer. A simulated minute costs about a third of a second. */
  readonly pauseMsMax?: number
}

type Pick = <T>(choices: readonly T[]) => T

const web = 'deployments/default/web'
const workers = ['worker-1', 'worker-2', 'worker-3']
const controls = ['control-0', 'control-1', 'control-2']
const components = ['control-0/apiserver', 'control-0/scheduler', 'control-0/controller-manager', 'worker-1/kubelet']
const startMs = 2_000

const configMapOf = (name: string, value: string): string =>
  JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name }, data: { value } })

/** A kind of action that is listed twice is drawn twice as often. */
const actionKinds: readonly ((pick: Pick) => object)[] = [
  pick => ({ action: 'kill', targets: [pick(workers)], stayDown: true }),
  pick => ({ action: 'kill', targets: [pick(workers)], ...pick([{}, { power: true }, { forMs: 70_000 }]) }),
  pick => ({ action: 'kill', targets: [pick(controls)], stayDown: true }),
  pick => ({ action: 'kill', targets: [`${pick(controls)}/store`], stayDown: pick([true, false]) }),
  pick => ({ action: 'kill', targets: [pick(components)], stayDown: pick([true, false]) }),
  pick => ({ action: 'pause', targets: [pick([...workers, ...components])] }),
  pick => ({ action: 'partition', targets: [pick([...workers, ...controls])] }),
  () => ({ action: 'heal', all: true }),
  () => ({ action: 'heal', all: true }),
  pick => ({ action: 'heal', targets: [pick([...workers, ...controls])] }),
  pick => ({ action: 'scale', key: web, replicas: pick([0, 1, 2, 3]) }),
  pick => ({ action: 'scale', key: web, replicas: pick([5, 6, 7]) }),
  pick => ({ action: 'scale', key: web, replicas: pick([2, 4, 8]) }),
  () => ({ action: 'restart', key: web }),
  pick => ({ action: 'apply', text: configMapOf(pick(['a', 'b']), pick(['1', '2', '3'])) }),
  pick => ({ action: 'remove', key: `configmaps/default/${pick(['a', 'b'])}` })
]

/** The advances outlast a node's grace period and its pods' tolerations, and the long wait what a page retains. */
const pauses: readonly Exclude<Move, { type: 'act' }>[] = [
  ...[300, 1_000, 1_000, 2_000, 2_000, 3_000, 5_000, 8_000, 20_000].map(forMs => ({ type: 'wait' as const, forMs })),
  { type: 'advance', forMs: 60_000 },
  { type: 'advance', forMs: 60_000 },
  { type: 'advance', forMs: 360_000 },
  { type: 'wait', forMs: 660_000 }
]

function toMove(fields: object): Move {
  const action = readAction(fields)
  if (typeof action === 'string') throw new Error(`The drawn action is invalid: ${action}.`)
  return { type: 'act', action }
}

/** Each action is followed by one wait or advance. Faults may still be active at the end. */
export function drawMoves(seed: number, { actions = 8, pauseMsMax = Infinity }: SequenceOptions = {}): Move[] {
  const random = seededRandom(seed)
  const pick: Pick = choices => choices[Math.floor(random() * choices.length)] as (typeof choices)[number]
  const allowedPauses = pauses.filter(({ forMs }) => forMs <= pauseMsMax)
  const start: Move = { type: 'wait', forMs: startMs }
  const moves = [start, toMove({ action: 'apply', text: webManifest }), start]
  for (let count = 0; count < actions; count++) moves.push(toMove(pick(actionKinds)(pick)), pick(allowedPauses))
  return moves
}

export function playMoves(playground: ScriptedWorld, moves: readonly Move[]): void {
  for (const move of moves)
    if (move.type === 'act') playground.perform(move.action)
    else playground.run(playground.nowUs + move.forMs * 1000)
}
