// Problems: the one judgement of whether all is well with a cluster. `kabuki status` and the page say what it says.
//
// Guarantee: it finds none only if every part runs, every link is whole, every node is ready and every workload is as asked for. A Job that
// runs, a pod that ends and a node that is cordoned are as asked for.

import { machineOf } from '../../runtime/actor/index.js'
import { linksInWords } from './links.js'
import { type Item, isWorkload, itemsOf, type Stored, troubleOf } from './owners.js'
import { expected, leaderless, type Part, partProblems, quorumLoss } from './parts.js'
import type { Problem } from './status.js'

export interface Seen {
  readonly parts: readonly Part[]
  /** Ways between machines: `from>to`. */
  readonly cuts: readonly string[]
  readonly slowMs: Readonly<Record<string, number>>
  /** Nodes, workloads with their pods, and events; or why they cannot be seen. */
  readonly objects: readonly Stored[] | string
}

/** The subject of the problem that stops everything. */
export const quorum = 'quorum'

/** Causes stand before what comes of them. */
export function problemsOf({ parts: all, cuts, slowMs, objects }: Seen): Problem[] {
  const parts = expected(all)
  const machines = [...new Set(parts.map(({ address }) => machineOf(address)))].filter(name => name !== 'root')
  const loss = quorumLoss(parts, cuts)
  const bad = (subject: string, text: string, detail = ''): Problem => ({ subject, level: 'bad', text, ...(detail !== '' && { detail }) })
  return [
    ...(loss === undefined
      ? leaderless(parts, 'store')
      : [bad(quorum, `the store has lost its quorum: ${loss}`, 'Nothing can be written, and objects say how things were before.')]),
    ...partProblems(parts),
    ...['controller-manager', 'scheduler'].flatMap(component => leaderless(parts, component)),
    ...[...linksInWords(machines, cuts, 'cut off from'), ...linksInWords(machines, Object.keys(slowMs), 'slow to reach')].map(text =>
      bad('network', text)
    ),
    ...(typeof objects === 'string' ? [bad('api', 'nodes and workloads cannot be judged', objects)] : objectProblems(objects))
  ]
}

function objectProblems(objects: readonly Stored[]): Problem[] {
  const items = [...itemsOf(objects).values()]
  const nodes = items.filter(({ object, health }) => object.kind === 'Node' && health.level === 'bad').map(node => problemOf(node, node))
  const workloads = items.filter(isWorkload).flatMap(item => workloadProblem(item) ?? [])
  return [...nodes, ...workloads.filter(({ level }) => level === 'bad'), ...workloads.filter(({ level }) => level !== 'bad')]
}

/** What is wrong with a workload or with what belongs to it; undefined: nothing. */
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
