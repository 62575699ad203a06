// The sequence diagram of a user's system: what happened up to a moment or a violation, spaced by order instead of time.
//
// Guarantee: it depends only on the records and the options. It has at most `rowsMax` rows, and reads a proportional number of records.

import type { NetworkRecord, VerdictRecord } from '../../../runtime/trace/index.js'
import type { Chronicle } from '../../cluster-history/index.js'
import { byNumber, listed, machineOf } from '../naming.js'
import { isOwn, verdictAt } from '../story/own-actors.js'
import { actorRows } from './actor-rows.js'
import { batchUsMax, causesOf } from './causes.js'
import { folded, withBroadcasts } from './folding.js'
import { orderedRows } from './ordering.js'
import { type ActorRow, actorsOf, type FaultRow, type SequenceRow } from './rows.js'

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

export function sequenceOf(chronicle: Chronicle, { untilUs, rowsMax, hiddenTypes, showsUnrelated }: SequenceOptions): Sequence {
  const verdict = verdictAt(chronicle, untilUs)
  const endUs = verdict?.atUs ?? untilUs
  const fromUs = startUs(chronicle, endUs, rowsMax)
  const messages = chronicle.messages
    .slice(chronicle.placeOf(fromUs - 1), chronicle.placeOf(endUs + batchUsMax))
    .filter(({ kind, sentUs }) => sentUs <= endUs && userKinds.has(kind))
  const causes = verdict === undefined ? messages : causesOf(chronicle, verdict, messages)
  const ordered = orderedRows(chronicle, showsUnrelated ? messages : causes, otherRows(chronicle, fromUs, endUs))
  const all = folded(withBroadcasts(ordered.filter(row => row.what !== 'message' || !hiddenTypes.has(row.type))))
  const rows = all.slice(-rowsMax)
  return {
    lanes: [...new Set(rows.flatMap(actorsOf))].sort((a, b) => byNumber(machineOf(a), machineOf(b)) || byNumber(a, b)),
    rows,
    types: [...new Set(ordered.flatMap(row => (row.what === 'message' ? [row.type] : [])))].sort(),
    verdict,
    hasEarlier: fromUs > 0 || all.length > rowsMax,
    unrelated: messages.length - causes.length
  }
}

/** Returns the time from which the records are read, or 0 if all are. */
function startUs(chronicle: Chronicle, endUs: number, rowsMax: number): number {
  const statesUs = chronicle.actorsAt(endUs).map(last => {
    const states = chronicle.actorStates(last.address)
    return states[states.lastIndexOf(last) - rowsMax * statesPerRowMax]?.atUs ?? 0
  })
  return statesUs.reduce((a, b) => Math.max(a, b), chronicle.messages[chronicle.placeOf(endUs) - rowsMax * messagesPerRowMax]?.atUs ?? 0)
}

/** Returns everything except messages, in the order of time. */
function otherRows(chronicle: Chronicle, fromUs: number, toUs: number): (ActorRow | FaultRow)[] {
  const events = chronicle.events.flatMap((event, at): (ActorRow | FaultRow)[] => {
    const row = { key: `event ${at}`, atUs: event.atUs }
    if (event.atUs < fromUs || event.atUs > toUs) return []
    if (event.what === 'deed') return [{ ...row, what: 'fault', text: event.text, isHarm: event.isHarm }]
    if (event.what !== 'note' || event.event !== 'log') return []
    return [{ ...row, what: 'actor', address: event.address, event: 'logs', text: String(event.fields.text), changes: [] }]
  })
  const states = chronicle
    .actorsAt(toUs)
    .filter(isOwn)
    .flatMap(({ address }) => actorRows(chronicle.actorStates(address), fromUs, toUs))
  const healedUs = new Set(events.flatMap(row => (row.what === 'fault' && !row.isHarm ? [row.atUs] : [])))
  const expired = endedCuts(chronicle, fromUs, toUs).filter(({ atUs }) => !healedUs.has(atUs))
  return [...events, ...states, ...expired].sort((a, b) => a.atUs - b.atUs)
}

/** A fault that expires is not recorded as an action, so the end of a cut is read from the state of the network. */
function endedCuts(chronicle: Chronicle, fromUs: number, toUs: number): FaultRow[] {
  const rows: FaultRow[] = []
  let now: NetworkRecord = chronicle.networkAt(toUs)
  while (now.atUs > fromUs) {
    const [before, cuts] = [chronicle.networkAt(now.atUs - 1), new Set(now.cuts)]
    const ended = before.cuts.filter(cut => !cuts.has(cut)).map(cut => cut.split('>').sort(byNumber))
    const links = [...new Set(ended.flatMap(ends => (ends.includes('root') ? [] : [ends.join('–')])))]
    const text = `The ${links.length === 1 ? `link ${links[0]} works` : `links ${listed(links)} work`} again`
    if (links.length > 0) rows.push({ what: 'fault', key: `network ${now.atUs}`, atUs: now.atUs, text, isHarm: false })
    now = before
  }
  return rows
}
