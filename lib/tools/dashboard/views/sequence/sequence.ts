// The sequence diagram of a user's system: what happened up to a moment or a violation, spaced by order instead of
// time.
//
// Guarantee: it depends only on the records and the options. It has at most `rowsMax` rows, and reads a proportional
// number of records.

import type { ClusterHistory } from '../../../../observability/history/cluster/index.js'
import { formatNameList, isUserActor, machineOf, verdictAt } from '../../../../observability/history/story/index.js'
import type { NetworkRecord, VerdictRecord } from '../../../../runtime/trace/index.js'
import { compareNatural } from '../formatting.js'
import { actorRows } from './actor-rows.js'
import { foldRepeats, mergeBroadcasts } from './folding.js'
import { orderedRows } from './ordering.js'
import { type ActorRow, actorsOf, type FaultRow, type SequenceRow } from './rows.js'
import { batchUsMax, causesOf } from './violation-causes.js'

export interface SequenceOptions {
  /** The diagram ends at this time, or at the first violation if that is earlier. */
  readonly untilUs: number
  readonly rowsMax: number
  readonly hiddenTypes: ReadonlySet<string>
  /** Includes the messages that did not lead to the violation. */
  readonly showsUnrelated: boolean
}

export interface Sequence {
  /** The addresses of the actors that appear in `rows`. */
  readonly lanes: readonly string[]
  readonly rows: readonly SequenceRow[]
  /** All message types, including hidden ones. */
  readonly types: readonly string[]
  readonly verdict: VerdictRecord | undefined
  readonly hasEarlier: boolean
  /** How many messages did not lead to the violation. */
  readonly unrelated: number
}

const messagesPerRowMax = 50
const statesPerRowMax = 2
/**
 * The kinds of message that a user's actors send. The other kinds are internal to the runtime, such as the notification
 * that a machine is down.
 */
const userKinds: ReadonlySet<string> = new Set(['tell', 'ask', 'answer', 'failure'])

export function buildSequence(
  history: ClusterHistory,
  { untilUs, rowsMax, hiddenTypes, showsUnrelated }: SequenceOptions
): Sequence {
  const verdict = verdictAt(history, untilUs)
  const endUs = verdict?.atUs ?? untilUs
  const fromUs = startUs(history, endUs, rowsMax)
  const messages = history.messages
    .slice(history.messageCountAt(fromUs - 1), history.messageCountAt(endUs + batchUsMax))
    .filter(({ kind, sentUs }) => sentUs <= endUs && userKinds.has(kind))
  const causes = verdict === undefined ? messages : causesOf(history, verdict, messages)
  const ordered = orderedRows(history, showsUnrelated ? messages : causes, otherRows(history, fromUs, endUs))
  const all = foldRepeats(mergeBroadcasts(ordered.filter(row => row.what !== 'message' || !hiddenTypes.has(row.type))))
  const rows = all.slice(-rowsMax)
  return {
    lanes: [...new Set(rows.flatMap(actorsOf))].sort(
      (a, b) => compareNatural(machineOf(a), machineOf(b)) || compareNatural(a, b)
    ),
    rows,
    types: [...new Set(ordered.flatMap(row => (row.what === 'message' ? [row.type] : [])))].sort(),
    verdict,
    hasEarlier: fromUs > 0 || all.length > rowsMax,
    unrelated: messages.length - causes.length
  }
}

/** Returns the time from which the records are read, or 0 if all are. */
function startUs(history: ClusterHistory, endUs: number, rowsMax: number): number {
  const statesUs = history.actorsAt(endUs).map(last => {
    const states = history.actorStates(last.address)
    return states[states.lastIndexOf(last) - rowsMax * statesPerRowMax]?.atUs ?? 0
  })
  return statesUs.reduce(
    (a, b) => Math.max(a, b),
    history.messages[history.messageCountAt(endUs) - rowsMax * messagesPerRowMax]?.atUs ?? 0
  )
}

/** Returns everything except messages, in the order of time. */
function otherRows(history: ClusterHistory, fromUs: number, toUs: number): (ActorRow | FaultRow)[] {
  const events = history.events.flatMap((event, at): (ActorRow | FaultRow)[] => {
    const row = { key: `event ${at}`, atUs: event.atUs }
    if (event.atUs < fromUs || event.atUs > toUs) return []
    if (event.what === 'deed') return [{ ...row, what: 'fault', text: event.text, isHarm: event.isHarm }]
    if (event.what !== 'note' || event.event !== 'log') return []
    return [
      { ...row, what: 'actor', address: event.address, event: 'logs', text: String(event.fields.text), changes: [] }
    ]
  })
  const states = history
    .actorsAt(toUs)
    .filter(isUserActor)
    .flatMap(({ address }) => actorRows(history.actorStates(address), fromUs, toUs))
  const healedUs = new Set(events.flatMap(row => (row.what === 'fault' && !row.isHarm ? [row.atUs] : [])))
  const expired = endedCuts(history, fromUs, toUs).filter(({ atUs }) => !healedUs.has(atUs))
  return [...events, ...states, ...expired].sort((a, b) => a.atUs - b.atUs)
}

/** A fault that expires is not recorded as an action, so the end of a cut is read from the state of the network. */
function endedCuts(history: ClusterHistory, fromUs: number, toUs: number): FaultRow[] {
  const rows: FaultRow[] = []
  let now: NetworkRecord = history.networkAt(toUs)
  while (now.atUs > fromUs) {
    const [before, cuts] = [history.networkAt(now.atUs - 1), new Set(now.cuts)]
    const ended = before.cuts.filter(cut => !cuts.has(cut)).map(cut => cut.split('>').sort(compareNatural))
    const links = [...new Set(ended.flatMap(ends => (ends.includes('root') ? [] : [ends.join('–')])))]
    const text = `The ${links.length === 1 ? `link ${links[0]} works` : `links ${formatNameList(links)} work`} again`
    if (links.length > 0) rows.push({ what: 'fault', key: `network ${now.atUs}`, atUs: now.atUs, text, isHarm: false })
    now = before
  }
  return rows
}
