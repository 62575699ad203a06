// Describes a change to a simulated world in one sentence, for display to users.

import { unreachable } from '../std/index.js'
import type { WorldChange } from './apply-and-heal-faults.js'

const lossTexts = {
  folder: 'a folder is deleted',
  missing: 'a file is deleted',
  cut: 'a file is cut short',
  emptied: 'a file is emptied'
}
const formatMachine = (machine: string): string => (machine === '*' ? 'all others' : machine)
const formatPercent = (share: number): string =>
  `${share < 0.01 ? Number((share * 100).toPrecision(1)) : Math.round(share * 100)} %`
const formatFactor = (factor: number): string => `${Number(factor.toPrecision(2))} times`

/** Returns true if a change starts a fault, and false if it heals one. */
export function isHarmful(fault: WorldChange): boolean {
  if ('factor' in fault) return fault.factor !== 1
  if ('share' in fault) return fault.share > 0
  if ('rate' in fault) return fault.rate !== 1
  if (fault.fault === 'skew') return fault.byMs !== 0
  return fault.fault === 'fullDisk' ? fault.full : !/^(restart|resume|heal)/.test(fault.fault)
}

export function describeWorldChange(fault: WorldChange): string {
  switch (fault.fault) {
    case 'crashActor':
      return `${fault.actor} is killed`
    case 'restartActor':
      return `${fault.actor} is started again`
    case 'pauseActor':
      return `${fault.actor} is paused`
    case 'resumeActor':
      return `${fault.actor} goes on`
    case 'crashThread':
      return `thread ${fault.thread} is killed`
    case 'restartThread':
      return `thread ${fault.thread} is started again`
    case 'pauseThread':
      return `thread ${fault.thread} is paused`
    case 'resumeThread':
      return `thread ${fault.thread} goes on`
    case 'crashMachine':
      return fault.power ? `the power of ${fault.machine} is cut` : `${fault.machine} crashes`
    case 'restartMachine':
      return `${fault.machine} starts again`
    case 'pauseMachine':
      return `${fault.machine} is paused`
    case 'resumeMachine':
      return `${fault.machine} goes on`
    default:
      return isHarmful(fault) ? describeResourceChange(fault) : describeRecovery(fault)
  }
}

type ResourceChange = Extract<
  WorldChange,
  | { from: string }
  | {
      fault: 'drift' | 'jump' | 'skew' | 'slowDisk' | 'fullDisk' | 'failDisk' | 'tearDisk' | 'corruptDisk' | 'loseFiles'
    }
>

function describeRecovery(fault: ResourceChange): string {
  switch (fault.fault) {
    case 'slow':
    case 'lose':
    case 'duplicate':
    case 'reorder':
      return `messages from ${formatMachine(fault.from)} to ${formatMachine(fault.to)} arrive as usual again`
    case 'drift':
    case 'skew':
      return `the clock of ${fault.machine} goes right again`
    case 'slowDisk':
    case 'failDisk':
      return `the disk of ${fault.machine} works again`
    default:
      return describeResourceChange(fault)
  }
}

function describeResourceChange(fault: ResourceChange): string {
  switch (fault.fault) {
    case 'cut':
      return `${formatMachine(fault.from)} can no longer reach ${formatMachine(fault.to)}`
    case 'heal':
      return `${formatMachine(fault.from)} can reach ${formatMachine(fault.to)} again`
    case 'slow':
      return `messages from ${formatMachine(fault.from)} to ${formatMachine(fault.to)} take ${formatFactor(fault.factor)} as long`
    case 'lose':
      return `${formatPercent(fault.share)} of the messages from ${formatMachine(fault.from)} to ${formatMachine(fault.to)} get lost`
    case 'duplicate':
      return `${formatPercent(fault.share)} of the messages from ${formatMachine(fault.from)} to ${formatMachine(fault.to)} arrive twice`
    case 'reorder':
      return `${formatPercent(fault.share)} of the messages from ${formatMachine(fault.from)} to ${formatMachine(fault.to)} arrive late`
    case 'drift':
      return `the clock of ${fault.machine} runs ${formatFactor(fault.rate)} as fast`
    case 'jump':
      return `the clock of ${fault.machine} leaps ${fault.byMs} ms forward`
    case 'skew':
      return `${fault.machine} is ${Math.abs(fault.byMs)} ms ${fault.byMs < 0 ? 'behind' : 'ahead of'} the cluster's clock`
    case 'slowDisk':
      return `the disk of ${fault.machine} takes ${formatFactor(fault.factor)} as long`
    case 'fullDisk':
      return `the disk of ${fault.machine} is ${fault.full ? 'full' : 'no longer full'}`
    case 'failDisk':
      return `${formatPercent(fault.share)} of what ${fault.machine} saves fails`
    case 'tearDisk':
      return `what ${fault.machine} saves as its power goes will be torn`
    case 'corruptDisk':
      return `a bit on the disk of ${fault.actor ?? fault.machine} flips`
    case 'loseFiles':
      return `on the disk of ${fault.actor ?? fault.machine}, ${lossTexts[fault.loss]}`
    default:
      return unreachable(fault)
  }
}
