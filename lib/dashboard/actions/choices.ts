// Lists the fault and heal buttons for a machine or an actor in its current state, each with a hint about its effect.

import type { Fault } from '../../faults/index.js'
import { isOwnNodeName } from '../../kubernetes/names/index.js'
import type { Victim } from './offers.js'

export interface Choice {
  readonly title: string
  readonly hint: string
  readonly fault: Fault
  readonly isHarm: boolean
}

export interface Subject {
  readonly target: string
  readonly isMachine: boolean
  /** The kind of target, which selects the additional faults that have no button of their own. If it is absent, none are offered. */
  readonly victim?: Victim
  readonly state: 'running' | 'paused' | 'down'
  readonly leads: boolean
  /** True if some of the machine's links are cut or slow. */
  readonly isHindered: boolean
}

export interface Manner {
  readonly stayDown: boolean
  /** The machine at the other end of the link, or undefined for all other machines. */
  readonly other: string | undefined
  readonly delayMs: number
}

export function choicesFor(subject: Subject, manner: Manner): Choice[] {
  const { target, state, isMachine } = subject
  const targets = [target]
  if (state === 'down') {
    const starts = {
      title: 'Restart',
      hint: 'It restarts with the data on its disks.',
      fault: { action: 'resume', targets },
      isHarm: false
    } as const
    return isMachine ? [starts, ...linkChoices(subject, manner)] : [starts]
  }
  const { stayDown } = manner
  const back = stayDown || state === 'paused' ? 'It stays down until you restart it.' : 'It restarts automatically.'
  const after = subject.leads ? ' A new leader must be elected.' : ''
  const kill: Choice = {
    title: 'Kill',
    hint: `It dies immediately, and its disks keep all data. ${back}${after}`,
    fault: { action: 'kill', targets, stayDown },
    isHarm: true
  }
  const power: Choice = {
    title: 'Cut the power',
    hint: `It stops without warning and loses data that was not synced to disk. ${back}${after}`,
    fault: { action: 'kill', targets, power: true, stayDown },
    isHarm: true
  }
  const pause: Choice =
    state === 'paused'
      ? {
          title: 'Resume',
          hint: 'It continues where it stopped, unaware of how long it was paused.',
          fault: { action: 'resume', targets },
          isHarm: false
        }
      : {
          title: 'Pause',
          hint: 'It freezes and stops responding, like a hung machine.',
          fault: { action: 'pause', targets },
          isHarm: true
        }
  return isMachine ? [power, kill, pause, ...linkChoices(subject, manner)] : [kill, pause]
}

/** The button for an external node. Undefined if the node belongs to another kabuki process. */
export function apiLinkChoice({ target, isHindered }: Subject): Choice | undefined {
  if (isOwnNodeName(target)) return undefined
  return isHindered
    ? { title: 'Heal its link', hint: 'It will reach the API again.', fault: { action: 'heal', targets: [target] }, isHarm: false }
    : {
        title: 'Partition from the API',
        hint: 'It cannot reach the API until you heal the link. Its pods keep running.',
        fault: { action: 'partition', targets: [target] },
        isHarm: true
      }
}

function linkChoices({ target, isHindered }: Subject, { other, delayMs }: Manner): Choice[] {
  const targets = other === undefined ? [target] : [target, other]
  const whom = other ?? 'the others'
  const harms: Choice[] = [
    {
      title: 'Partition',
      hint: `Traffic between it and ${whom} is dropped until you heal the link.`,
      fault: { action: 'partition', targets },
      isHarm: true
    },
    {
      title: 'Slow down',
      hint: `Each message between it and ${whom} takes ${delayMs} ms longer.`,
      fault: { action: 'slow', targets, delayMs },
      isHarm: true
    }
  ]
  const heal: Choice = {
    title: 'Heal links',
    hint: `It and ${whom} can reach each other normally again.`,
    fault: { action: 'heal', targets },
    isHarm: false
  }
  return isHindered ? [...harms, heal] : harms
}
