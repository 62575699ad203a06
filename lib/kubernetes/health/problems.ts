// Decides whether a cluster is healthy. `kabuki status` and the dashboard both use it.
// It finds no problems only if every component runs, every link works, every node is ready and every workload is in its desired state.
// A running Job, a terminating pod and a cordoned node are not problems.

import { machineOf } from '../../runtime/actor/index.js'
import { linksInWords } from './links.js'
import { type Item, isWorkload, itemsOf, type Stored, troubleOf } from './owners.js'
import { expected, leaderless, type Part, partProblems, quorumLoss } from './parts.js'
import type { Problem } from './status.js'

export interface Seen {
  readonly parts: readonly Part[]
  /** Cut links, as `from>to`. */
  readonly cuts: readonly string[]
  readonly slowMs: Readonly<Record<string, number>>
  /** Nodes, workloads, pods and events, or the reason why they cannot be read. */
  readonly objects: readonly Stored[] | string
}

/** The `subject` of the problem that is reported when the store has lost its quorum, which stops the whole cluster. */
export const quorum = 'quorum'

/** Causes are listed before their effects. */
export function problemsOf({ parts: all, cuts, slowMs, objects }: Seen): Problem[] {
  const parts = expected(all)
  const machines = [...new Set(parts.map(({ address }) => machineOf(address)))].filter(name => name !== 'root')
  const loss = quorumLoss(parts, cuts)
  const bad = (subject: string, text: string, detail = ''): Problem => ({ subject, level: 'bad', text, ...(detail !== '' && { detail }) })
  return [
    ...(loss === undefined
      ? leaderless(parts, 'store')
      : [bad(quorum, `the store has lost its quorum: ${loss}`, 'Writes fail, and the state of objects may be out of date.')]),
    ...partProblems(parts),
    ...['controller-manager', 'scheduler'].flatMap(component => leaderless(parts, component)),
    ...[...linksInWords(machines, cuts, 'cut off from'), ...linksInWords(machines, Object.keys(slowMs), 'slow to reach')].map(text =>
      bad('network', text)
    ),
    ...(typeof objects === 'string' ? [bad('api', 'nodes and workloads cannot be checked', objects)] : objectProblems(objects))
  ]
}

function objectProblems(objects: readonly Stored[]): Problem[] {
  const items = [...itemsOf(objects).values()]
  const nodes = items.filter(({ object, health }) => object.kind === 'Node' && health.level === 'bad').map(node => problemOf(node, node))
  const workloads = items.filter(isWorkload).flatMap(item => workloadProblem(item) ?? [])
  return [...nodes, ...workloads.filter(({ level }) => level === 'bad'), ...workloads.filter(({ level }) => level !== 'bad')]
}

export function workloadProblem(item: Item): Problem | undefined {
  const { level, item: reason } = troubleOf(item)
  return level === 'bad' || (level === 'waiting' && !isUsual(reason)) ? problemOf(item, reason) : undefined
}

const isUsual = ({ object }: Item): boolean => object.kind === 'Job' || object.metadata.deletionTimestamp !== undefined

function problemOf({ key, object: { kind, metadata } }: Item, { key: reasonKey, object, health }: Item): Problem {
  const name = metadata.namespace === undefined ? metadata.name : `${metadata.namespace}/${metadata.name}`
  const part = reasonKey === key ? '' : `${object.kind} ${object.metadata.name}: `
  return {
    subject: key,
    level: health.level === 'bad' ? 'bad' : 'waiting',
    text: `${kind} ${name}: ${part}${health.text}`,
    ...(health.reason !== '' && { detail: String(health.reason) })
  }
}
