// Choices: the faults that have a button at a machine or an actor as it is now, each with its healing and a word on what will happen.

import type { Fault } from '../../faults/index.js'
import { isOwnNodeName } from '../../kubernetes/names/index.js'
import type { Victim } from './offers.js'

export interface Choice {
  readonly title: string
  /** What will happen. */
  readonly hint: string
  readonly fault: Fault
  readonly isHarm: boolean
}

export interface Subject {
  readonly target: string
  readonly isMachine: boolean
  /** What it is to the faults that have no button; absent: none of them hits it. */
  readonly victim?: Victim
  readonly state: 'running' | 'paused' | 'down'
  readonly leads: boolean
  /** Of a machine: some of its links are cut or slow. */
  readonly isHindered: boolean
}

/** What somebody set beside the buttons. */
export interface Manner {
  readonly stayDown: boolean
  /** The other end of the link; undefined: all others. */
  readonly other: string | undefined
  readonly delayMs: number
}

export function choicesFor(subject: Subject, manner: Manner): Choice[] {
  const { target, state, isMachine } = subject
  const targets = [target]
  if (state === 'down') {
    const starts = {
      title: 'Start again',
      hint: 'It comes back with what its disks have kept.',
      fault: { action: 'resume', targets },
      isHarm: false
    } as const
    return isMachine ? [starts, ...linkChoices(subject, manner)] : [starts]
  }
  const { stayDown } = manner
  const back = stayDown || state === 'paused' ? 'It stays down until you start it again.' : 'It is started again by itself.'
  const after = subject.leads ? ` Another has to lead meanwhile.` : ''
  const kill: Choice = {
    title: 'Kill',
    hint: `It dies at once; its disks keep everything. ${back}${after}`,
    fault: { action: 'kill', targets, stayDown },
    isHarm: true
  }
  const power: Choice = {
    title: 'Cut the power',
    hint: `It falls silent at once, and loses what it had not yet saved. ${back}${after}`,
    fault: { action: 'kill', targets, power: true, stayDown },
    isHarm: true
  }
  const pause: Choice =
    state === 'paused'
      ? {
          title: 'Let it go on',
          hint: 'It goes on where it stood, and does not know how long that was.',
          fault: { action: 'resume', targets },
          isHarm: false
        }
      : {
          title: 'Pause',
          hint: 'It stands still and answers nobody, as a machine that hangs.',
          fault: { action: 'pause', targets },
          isHarm: true
        }
  return isMachine ? [power, kill, pause, ...linkChoices(subject, manner)] : [kill, pause]
}

/** Of a node that runs elsewhere. Undefined: it is another kabuki's, and only that one can break it. */
export function apiLinkChoice({ target, isHindered }: Subject): Choice | undefined {
  if (isOwnNodeName(target)) return undefined
  return isHindered
    ? { title: 'Heal its link', hint: 'It will reach the API again.', fault: { action: 'heal', targets: [target] }, isHarm: false }
    : {
        title: 'Cut from the API',
        hint: 'It and the API hear nothing of each other, until you heal it. Its pods go on.',
        fault: { action: 'cut', targets: [target] },
        isHarm: true
      }
}

function linkChoices({ target, isHindered }: Subject, { other, delayMs }: Manner): Choice[] {
  const targets = other === undefined ? [target] : [target, other]
  const whom = other ?? 'the others'
  const harms: Choice[] = [
    {
      title: 'Cut off',
      hint: `It and ${whom} hear nothing of each other, until you heal it.`,
      fault: { action: 'cut', targets },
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
    hint: `It and ${whom} reach each other as usual.`,
    fault: { action: 'heal', targets },
    isHarm: false
  }
  return isHindered ? [...harms, heal] : harms
}
