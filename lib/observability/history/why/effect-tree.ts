// Arranges consequences as a tree in which each node is a group of alike changes.
//
// A change joins an alike sibling, or else an alike ancestor. So a loop, such as the rounds of a rollout, appears once,
// and the size of the tree does not depend on the number of pods.

import { describeAlike, isVague, likenessOf } from './alike.js'
import type { Consequence } from './consequences.js'
import { isFault } from './direct-causes.js'
import type { Change, History } from './history.js'
import type { ChainRecord } from './records.js'
import { authorOf, authorOfFault, describeFault } from './sentences.js'

/** A fault, or a group of alike writes or decisions, with what followed from it. */
export interface Effect {
  readonly type: 'fault' | 'write' | 'decision'
  /** The times of the first and the last change, on the cluster's clock. */
  readonly timeMs: number
  readonly lastMs: number
  readonly text: string
  /** The number of changes. */
  readonly count: number
  readonly authors: readonly string[]
  /** The changed objects, as `Kind.group/namespace/name`. */
  readonly objects: readonly string[]
  /** The reason that the author of a single change gave. */
  readonly reason?: string
  /** The ID of the fault, and when it ended. */
  readonly fault?: string
  readonly endedMs?: number
  /** The IDs of other faults that are direct causes of some of the changes. */
  readonly otherFaults?: readonly string[]
  readonly effects: readonly Effect[]
}

interface Group {
  readonly likeness: string
  readonly parent: Group | undefined
  readonly members: Consequence[]
  readonly children: Map<string, Group>
}

/** Returns a tree for each origin that no other origin led to. */
export function buildEffectTrees(history: History, consequences: readonly Consequence[]): Effect[] {
  const roots: Group[] = []
  const groups = new Map<Consequence | undefined, Group>()
  for (const consequence of consequences) {
    const { record } = consequence
    const parent = groups.get(consequence.parent)
    const likeness = isFault(record) ? record.entry.id : likenessOf(history, record)
    let group = parent?.children.get(likeness) ?? findAncestor(parent, likeness)
    if (group === undefined) {
      group = { likeness, parent, members: [], children: new Map() }
      if (parent === undefined) roots.push(group)
      else parent.children.set(likeness, group)
    }
    group.members.push(consequence)
    groups.set(consequence, group)
  }
  for (const root of roots) gatherEchoes(history, root)
  return roots.map(root => effectOf(history, root))
}

/**
 * Some writes echo every step, as those to an EndpointSlice do for each change of a pod. Alike groups of them become
 * one, below the last group that led to all of them. Returns those groups.
 */
function gatherEchoes(history: History, group: Group): Map<string, Group> {
  const found = new Map<string, Group[]>()
  for (const child of group.children.values()) {
    const below = gatherEchoes(history, child)
    const isEcho = child.children.size === 0 && isVague(history, child.members[0]?.record as Change)
    for (const echo of isEcho ? [child] : below.values()) found.getOrInsert(echo.likeness, []).push(echo)
  }
  const echoes = new Map<string, Group>()
  for (const [likeness, alike] of found) {
    // A sibling with effects of its own is no echo, and keeps its place.
    const isTaken = (group.children.get(likeness)?.children.size ?? 0) > 0
    echoes.set(likeness, alike.length === 1 || isTaken ? (alike[0] as Group) : mergeBelow(group, alike))
  }
  return echoes
}

function mergeBelow(parent: Group, groups: readonly Group[]): Group {
  const { likeness } = groups[0] as Group
  for (const group of groups) group.parent?.children.delete(likeness)
  const members = groups.flatMap(group => group.members).sort((a, b) => a.record.position - b.record.position)
  const merged = { likeness, parent, members, children: new Map() }
  parent.children.set(likeness, merged)
  return merged
}

/** An origin stays alone in its group. */
function findAncestor(start: Group | undefined, likeness: string): Group | undefined {
  for (let group = start; group?.parent !== undefined; group = group.parent)
    if (group.likeness === likeness) return group
  return undefined
}

function effectOf(history: History, { members, children }: Group): Effect {
  const records = members.map(({ record }) => record)
  const first = records[0] as ChainRecord
  const otherFaults = [...new Set(members.flatMap(member => member.otherFaults))]
  return {
    type: first.entry.type,
    timeMs: first.clusterMs,
    lastMs: (records.at(-1) as ChainRecord).clusterMs,
    count: records.length,
    ...(isFault(first) ? describeOrigin(history, first) : describeChanges(history, records as Change[])),
    ...(otherFaults.length > 0 && { otherFaults }),
    effects: [...children.values()].map(child => effectOf(history, child)).sort((a, b) => a.timeMs - b.timeMs)
  }
}

function describeOrigin(history: History, fault: Exclude<ChainRecord, Change>) {
  const endedMs = history.faults.endOf(fault)
  return {
    text: describeFault(fault),
    authors: [authorOfFault(fault)],
    objects: [],
    fault: fault.entry.id,
    ...(endedMs !== undefined && { endedMs })
  }
}

function describeChanges(history: History, changes: readonly Change[]) {
  const reason = changes.length === 1 ? changes[0]?.entry.why?.reason : undefined
  return {
    text: describeAlike(history, changes),
    authors: [...new Set(changes.map(authorOf))],
    objects: [...new Set(changes.map(({ entry }) => entry.object))],
    ...(reason !== undefined && { reason })
  }
}
