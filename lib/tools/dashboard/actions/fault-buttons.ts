// Lists the fault and heal buttons for a machine or an actor in its current state, each with a hint about its effect.

import type { Fault } from '../../../faults/index.js'
import { isKabukiNodeName } from '../../../kubernetes/names/index.js'
import type { FaultTargetKind } from './offered-faults.js'

export interface FaultButton {
  readonly title: string
  readonly hint: string
  readonly fault: Fault
  readonly isDestructive: boolean
}

export interface FaultButtonTarget {
  readonly target: string
  readonly isMachine: boolean
  /**
   * The kind of target, which selects the additional faults that have no button of their own. If it is absent, none are
   * offered.
   */
  readonly targetKind?: FaultTargetKind
  readonly state: 'running' | 'paused' | 'down'
  readonly isLeader: boolean
  /** True if some of the machine's links are cut or slow. */
  readonly hasLinkFaults: boolean
}

export interface FaultButtonOptions {
  readonly stayDown: boolean
  /** The machine at the other end of the link, or undefined for all other machines. */
  readonly peer: string | undefined
  readonly delayMs: number
}

export function faultButtonsFor(subject: FaultButtonTarget, options: FaultButtonOptions): FaultButton[] {
  const { target, state, isMachine } = subject
  const targets = [target]
  if (state === 'down') {
    const restart = {
      title: 'Restart',
      hint: 'It restarts with the data on its disks.',
      fault: { action: 'resume', targets },
      isDestructive: false
    } as const
    return isMachine ? [restart, ...linkButtons(subject, options)] : [restart]
  }
  const { stayDown } = options
  const restartHint =
    stayDown || state === 'paused' ? 'It stays down until you restart it.' : 'It restarts automatically.'
  const electionHint = subject.isLeader ? ' A new leader must be elected.' : ''
  const kill: FaultButton = {
    title: 'Kill',
    hint: `It dies immediately, and its disks keep all data. ${restartHint}${electionHint}`,
    fault: { action: 'kill', targets, stayDown },
    isDestructive: true
  }
  const power: FaultButton = {
    title: 'Cut the power',
    hint: `It stops without warning and loses data that was not synced to disk. ${restartHint}${electionHint}`,
    fault: { action: 'kill', targets, power: true, stayDown },
    isDestructive: true
  }
  const pause: FaultButton =
    state === 'paused'
      ? {
          title: 'Resume',
          hint: 'It continues where it stopped, unaware of how long it was paused.',
          fault: { action: 'resume', targets },
          isDestructive: false
        }
      : {
          title: 'Pause',
          hint: 'It freezes and stops responding, like a hung machine.',
          fault: { action: 'pause', targets },
          isDestructive: true
        }
  return isMachine ? [power, kill, pause, ...linkButtons(subject, options)] : [kill, pause]
}

/** The button for an external node. Undefined if the node belongs to another kabuki process. */
export function apiLinkButton({ target, hasLinkFaults }: FaultButtonTarget): FaultButton | undefined {
  if (isKabukiNodeName(target)) return undefined
  return hasLinkFaults
    ? {
        title: 'Heal its link',
        hint: 'It will reach the API again.',
        fault: { action: 'heal', targets: [target] },
        isDestructive: false
      }
    : {
        title: 'Partition from the API',
        hint: 'It cannot reach the API until you heal the link. Its pods keep running.',
        fault: { action: 'partition', targets: [target] },
        isDestructive: true
      }
}

function linkButtons(
  { target, hasLinkFaults }: FaultButtonTarget,
  { peer, delayMs }: FaultButtonOptions
): FaultButton[] {
  const targets = peer === undefined ? [target] : [target, peer]
  const peerName = peer ?? 'the others'
  const faultButtons: FaultButton[] = [
    {
      title: 'Partition',
      hint: `Traffic between it and ${peerName} is dropped until you heal the link.`,
      fault: { action: 'partition', targets },
      isDestructive: true
    },
    {
      title: 'Slow down',
      hint: `Each message between it and ${peerName} takes ${delayMs} ms longer.`,
      fault: { action: 'slow', targets, delayMs },
      isDestructive: true
    }
  ]
  const heal: FaultButton = {
    title: 'Heal links',
    hint: `It and ${peerName} can reach each other normally again.`,
    fault: { action: 'heal', targets },
    isDestructive: false
  }
  return hasLinkFaults ? [...faultButtons, heal] : faultButtons
}
