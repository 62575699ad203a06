// Turns an actor's recorded states into the rows beside its lane: changes, crashes, restarts and pauses.

import type { ActorRecord } from '../../../runtime/trace/index.js'
import { factChanges } from './fact-changes.js'
import type { ActorRow } from './rows.js'

export function actorRows(states: readonly ActorRecord[], fromUs: number, toUs: number): ActorRow[] {
  const rows: ActorRow[] = []
  let shown: ActorRecord['facts'] = {}
  for (const [at, now] of states.entries()) {
    if (now.atUs > toUs) break
    const event = eventOf(states, at)
    const isStart = event === 'starts' || event === 'restarts'
    // An actor has no facts until `init` has run, so the row of a start takes them from the next record.
    const next = states[at + 1]
    const hasInit = isStart && next?.state === 'running' && next.atUs <= toUs
    const facts = hasInit ? next.facts : event === 'changes' ? now.facts : shown
    const changes = now.atUs < fromUs || facts === shown ? [] : factChanges(shown, facts)
    shown = facts
    if (now.atUs < fromUs || (changes.length === 0 && (event === 'changes' || event === 'starts'))) continue
    const { address, atUs, reason } = now
    rows.push({ what: 'actor', key: `${address} ${at}`, atUs, address, event, text: event === 'down' ? reason : '', changes })
  }
  return rows
}

function eventOf(states: readonly ActorRecord[], at: number): ActorRow['event'] {
  const [before, now] = [states[at - 1]?.state, states[at]?.state]
  if (now === 'down') return 'down'
  if (before === undefined) return 'starts'
  if (before === 'down') return 'restarts'
  if (before === now) return 'changes'
  return now === 'paused' ? 'paused' : 'resumes'
}
