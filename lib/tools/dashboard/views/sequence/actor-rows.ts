// Turns an actor's recorded states into the rows beside its lane: changes, crashes, restarts and pauses.

import type { ActorRecord } from '../../../../runtime/trace/index.js'
import { factChanges } from './published-state-changes.js'
import type { ActorRow } from './rows.js'

export function actorRows(states: readonly ActorRecord[], fromUs: number, toUs: number): ActorRow[] {
  const rows: ActorRow[] = []
  let previousFacts: ActorRecord['facts'] = {}
  for (const [index, now] of states.entries()) {
    if (now.atUs > toUs) break
    const event = eventOf(states, index)
    const isStart = event === 'starts' || event === 'restarts'
    // An actor has no facts until `init` has run, so the row of a start takes them from the next record.
    const next = states[index + 1]
    const hasInit = isStart && next?.state === 'running' && next.atUs <= toUs
    const facts = hasInit ? next.facts : event === 'changes' ? now.facts : previousFacts
    const changes = now.atUs < fromUs || facts === previousFacts ? [] : factChanges(previousFacts, facts)
    previousFacts = facts
    if (now.atUs < fromUs || (changes.length === 0 && (event === 'changes' || event === 'starts'))) continue
    const { address, atUs, reason } = now
    rows.push({
      what: 'actor',
      key: `${address} ${index}`,
      atUs,
      address,
      event,
      text: event === 'down' ? reason : '',
      changes
    })
  }
  return rows
}

function eventOf(states: readonly ActorRecord[], index: number): ActorRow['event'] {
  const [before, now] = [states[index - 1]?.state, states[index]?.state]
  if (now === 'down') return 'down'
  if (before === undefined) return 'starts'
  if (before === 'down') return 'restarts'
  if (before === now) return 'changes'
  return now === 'paused' ? 'paused' : 'resumes'
}
