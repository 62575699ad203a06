// Tells what was done to a cluster from outside: faults, heals, operations, and the actions of a page's user.

import type { ActionEntry, FaultEntry } from '../../../runtime/trace/index.js'
import type { Recorded } from '../why/index.js'
import type { Statement } from './sentence.js'
import type { StoryContext } from './story-context.js'
import { actorNameOf, describeActor, machineOf } from './wording.js'

/** The entry of a failure corrects the sentence of its action, however long that has taken. */
const mergeOf = (id: string, isFailure: boolean): NonNullable<Statement['merge']> => ({
  key: `action ${id}`,
  withinUs: isFailure ? Number.POSITIVE_INFINITY : Number.NEGATIVE_INFINITY,
  as: 'correction'
})

export function tellFault(record: Recorded<FaultEntry>, context: StoryContext): Statement | undefined {
  const { phase, id, isExpired, isOperation, targets } = record.entry
  const subject = targets[0] ?? ''
  const tone = isOperation === true ? 'plain' : 'harm'
  if (phase === 'began') return { tone, subject, text: describeFault(record), merge: mergeOf(id, false) }
  // A heal has a sentence of its own.
  if (isExpired !== true) return undefined
  const start = context.causes.faults.find(id, record.position)
  const elapsed = () => start && context.elapsed(record, start, 'it began')
  return { tone: 'plain', subject, text: `The fault ${id} ends`, elapsed }
}

export function tellAction({ address, entry }: Recorded<ActionEntry>): Statement {
  const { id, targets, isHarm, failure } = entry
  const subject = targets[0] ?? ''
  const text = toSentence(address, entry.text, targets)
  if (failure === undefined) return { tone: isHarm ? 'harm' : 'plain', subject, text, merge: mergeOf(id, false) }
  const elapsed = () => ({ after: failure })
  return { tone: 'wrong', subject, text: `${text}, but that fails`, elapsed, merge: mergeOf(id, true) }
}

/** Mentions if a target is a leader, as in "You cut the power of control-1, whose store is the leader". */
function describeFault({ address, entry }: Recorded<FaultEntry>): string {
  const { text, targets, effect, leaders = [] } = entry
  const words = text.split(/[\s,]+/)
  const isNamed = (leader: string): boolean =>
    words.includes(leader) || (actorNameOf(leader) === 'store' && words.includes(machineOf(leader)))
  const leader = ['down', 'paused', 'cut'].includes(effect) ? leaders.find(isNamed) : undefined
  if (leader === undefined) return toSentence(address, text, targets)
  const target = words.includes(leader) ? leader : machineOf(leader)
  const clause = target === leader ? 'which is the leader' : 'whose store is the leader'
  const isAtEnd = text.endsWith(target) || text.includes(`${target},`)
  return toSentence(address, text.replace(target, `${target}, ${clause}${isAtEnd ? '' : ','}`), targets)
}

/** Writes "control-0/store" as "control-0's store". The faults of `kabuki sim` are not the user's. */
function toSentence(author: string, text: string, targets: readonly string[]): string {
  const addresses = targets.filter(target => /^[\w.-]+\/[\w.-]+$/.test(target) && text.includes(target))
  const readable = addresses.reduce(
    (result, address) =>
      result.replace(`thread ${address}`, `the thread of ${address}`).replace(address, describeActor(address)),
    text
  )
  if (author === 'nemesis') return readable.replace(/^You /, 'At random: ')
  const startsWithName = targets.some(target => text.startsWith(target))
  return startsWithName ? readable : readable.charAt(0).toUpperCase() + readable.slice(1)
}
