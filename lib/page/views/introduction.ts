// Introduction: the first minute of a playground, a few sentences, one at a time: each points at what happens just then, and the next lets the
// visitor cause it.

import type { Chronicle } from '../chronicle/index.js'
import { leadersAt } from './leaders.js'
import { duration, spoken } from './naming.js'

export interface Lesson {
  readonly text: string
  readonly pointsAt: 'stage' | 'time'
  /** What the visitor can do about it; without one it goes on by itself. */
  readonly offer?: Offer
}

export type Offer =
  /** Cuts the power of the machine where that actor runs. */
  | { readonly what: 'cut'; readonly title: string; readonly address: string }
  | { readonly what: 'next' | 'write' | 'end'; readonly title: string }

/** How far the visitor is. */
export interface Progress {
  /** The leader whose power was cut. */
  readonly fallen?: string
  /** The story of the new leader was read. */
  readonly isRead?: boolean
  readonly hasWritten?: boolean
}

export function lessonAt(chronicle: Chronicle, us: number, { fallen, isRead, hasWritten }: Progress): Lesson {
  const leader = storeLeader(chronicle, us)
  if (fallen === undefined && leader === undefined)
    return {
      pointsAt: 'stage',
      text: 'The stores of a cluster wake up, in slow motion. They ask each other for votes: one of them has to lead.'
    }
  if (fallen === undefined)
    return {
      pointsAt: 'stage',
      text: `${spoken(leader?.address ?? '')} leads: whoever does has this colour. The others write down what it says. What if its machine loses its power?`,
      offer: { what: 'cut', title: 'Cut its power', address: leader?.address ?? '' }
    }
  const diedUs = chronicle.actorStates(fallen).findLast(({ atUs, state }) => atUs <= us && state === 'down')?.atUs
  if (leader === undefined || diedUs === undefined || leader.atUs < diedUs)
    return {
      pointsAt: 'stage',
      text: 'Nobody tells the others. They wait for its next heartbeat until their time is up, and then vote again.'
    }
  if (isRead !== true)
    return {
      pointsAt: 'time',
      text: `${spoken(leader.address)} leads, ${duration(leader.atUs - diedUs)} later. All that happens is told below: click on a sentence, and you are back at its moment.`,
      offer: { what: 'next', title: 'Next' }
    }
  if (hasWritten !== true)
    return { pointsAt: 'stage', text: 'Now give the cluster something to run.', offer: { what: 'write', title: 'Write a Deployment' } }
  if (chronicle.objectsAt(us, 'pods/').length === 0)
    return { pointsAt: 'stage', text: 'Apply it at the side, and the nodes fill. Time goes as usual now; above you can slow it down.' }
  return {
    pointsAt: 'stage',
    text: 'Each square is a pod: click on one to see what became of it, and why it is on its node. Click on any machine to see what it knows, and to break it.',
    offer: { what: 'end', title: 'Done' }
  }
}

function storeLeader(chronicle: Chronicle, us: number): { readonly address: string; readonly atUs: number } | undefined {
  for (const [address, leading] of leadersAt(chronicle, us)) {
    if (leading !== 'leads' || chronicle.actorAt(address, us)?.actor !== 'store') continue
    const began = chronicle
      .actorStates(address)
      .findLast(({ atUs, facts }, at, states) => atUs <= us && facts.role === 'leader' && states[at - 1]?.facts.role !== 'leader')
    return { address, atUs: began?.atUs ?? us }
  }
  return undefined
}
