// Summarizes one actor at one moment: its state and since when, its restarts, its latest log lines and its peers.

import type { ClusterHistory } from '../../../../observability/history/cluster/index.js'
import type { ActorRecord, NoteRecord } from '../../../../runtime/trace/index.js'
import { raftMemberAt } from '../raft/raft-members.js'
import { hasAllMessages } from './diagram.js'

export interface ActorSummary {
  readonly record: ActorRecord
  /** When the actor entered its current state (running, paused or down). */
  readonly sinceUs: number
  /** False if the history does not reach back to that time, so that `sinceUs` may be too late. */
  readonly isSinceExact: boolean
  /** The restarts since the history's `sinceUs`. */
  readonly restarts: number
  /** The actor's log records, newest first. */
  readonly notes: readonly NoteRecord[]
  /** The actors that it exchanged messages with, busiest first. */
  readonly peers: readonly PeerTraffic[]
  /** False if the span has a gap, so that the peers' counts are lower bounds. */
  readonly hasAllMessages: boolean
}

export interface PeerTraffic {
  readonly address: string
  readonly sent: number
  readonly received: number
}

const notesMax = 6
const logLookbackUs = 600_000_000 // How far back to search for the actor's log records.

/** Returns undefined if the actor did not exist yet. Messages are counted over the preceding `spanUs`. */
export function summarizeActor(
  history: ClusterHistory,
  address: string,
  us: number,
  spanUs: number
): ActorSummary | undefined {
  const record = history.actorAt(address, us)
  if (record === undefined) return undefined
  const states = history.actorStates(address).filter(({ atUs }) => atUs <= us)
  const previousStateIndex = states.findLastIndex(({ state }) => state !== record.state)
  const sinceUs = states[previousStateIndex + 1]?.atUs ?? record.atUs
  const restarts = states.filter(({ state }, index) => state !== 'down' && states[index - 1]?.state === 'down').length
  const notes = history
    .eventsBetween(us - logLookbackUs, us)
    .filter((event): event is NoteRecord => event.what === 'note' && event.address === address)
  return {
    record: { ...record, facts: currentFactsOf(history, record, us) },
    sinceUs,
    isSinceExact: previousStateIndex >= 0 || history.sinceUs === 0 || sinceUs > history.sinceUs,
    restarts,
    notes: notes.slice(-notesMax).reverse(),
    peers: peersOf(history, address, us, spanUs),
    hasAllMessages: hasAllMessages(history, { fromUs: us - spanUs, toUs: us })
  }
}

/** A store member publishes its indexes only now and then. The Raft view knows them at every moment. */
export function currentFactsOf(history: ClusterHistory, { actor, address, facts }: ActorRecord, us: number) {
  const member = actor === 'store' && 'logIndex' in facts ? raftMemberAt(history, address, us) : undefined
  if (member === undefined) return facts
  const { logIndex, commitIndex } = member
  const { appliedIndex, ...others } = facts
  return { ...(commitIndex === facts.commitIndex ? facts : others), logIndex, commitIndex }
}

function peersOf(history: ClusterHistory, address: string, us: number, spanUs: number): PeerTraffic[] {
  const peers = new Map<string, { address: string; sent: number; received: number }>()
  const peerFor = (name: string) => {
    return peers.getOrInsert(name, { address: name, sent: 0, received: 0 })
  }
  for (const { from, to, sentUs, atUs, isLost } of history.messagesBetween(us - spanUs, us)) {
    if (from === address && sentUs >= us - spanUs) peerFor(to).sent++
    if (to === address && atUs <= us && isLost !== true) peerFor(from).received++
  }
  return [...peers.values()].sort((a, b) => b.sent + b.received - a.sent - a.received)
}

/** Formats the non-empty fields, such as "address 127.0.0.1, port 6443". */
export const formatFields = (fields: Readonly<Record<string, unknown>>): string =>
  Object.entries(fields)
    .filter(([, value]) => value !== '' && value !== undefined)
    .map(([name, value]) => `${name} ${typeof value === 'object' ? JSON.stringify(value) : value}`)
    .join(', ')
