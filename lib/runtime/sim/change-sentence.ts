// Describes a change to a simulated world in one sentence, for display to users.

import { unreachable } from '../std/index.js'
import type { WorldChange } from './change.js'

const lossTexts = { folder: 'a folder is deleted', missing: 'a file is deleted', cut: 'a file is cut short', emptied: 'a file is emptied' }
const named = (machine: string): string => (machine === '*' ? 'all others' : machine)
const percent = (share: number): string => `${share < 0.01 ? Number((share * 100).toPrecision(1)) : Math.round(share * 100)} %`
const times = (factor: number): string => `${Number(factor.toPrecision(2))} times`

/** Returns true if a change starts a fault, and false if it heals one. */
export function isHarmful(fault: WorldChange): boolean {
  if ('factor' in fault) return fault.factor !== 1
  if ('share' in fault) return fault.share > 0
  if ('rate' in fault) return fault.rate !== 1
  if (fault.fault === 'skew') return fault.byMs !== 0
  return fault.fault === 'fullDisk' ? fault.full : !/^(restart|resume|heal)/.test(fault.fault)
}

export function changeSentence(fault: WorldChange): string {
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
      return isHarmful(fault) ? wayOrPart(fault) : ended(fault)
  }
}

type Rest = Extract<
  WorldChange,
  { from: string } | { fault: 'drift' | 'jump' | 'skew' | 'slowDisk' | 'fullDisk' | 'failDisk' | 'tearDisk' | 'corruptDisk' | 'loseFiles' }
>

function ended(fault: Rest): string {
  switch (fault.fault) {
    case 'slow':
    case 'lose':
    case 'duplicate':
    case 'reorder':
      return `messages from ${named(fault.from)} to ${named(fault.to)} arrive as usual again`
    case 'drift':
    case 'skew':
      return `the clock of ${fault.machine} goes right again`
    case 'slowDisk':
    case 'failDisk':
      return `the disk of ${fault.machine} works again`
    default:
      return wayOrPart(fault)
  }
}

function wayOrPart(fault: Rest): string {
  switch (fault.fault) {
    case 'cut':
      return `${named(fault.from)} can no longer reach ${named(fault.to)}`
    case 'heal':
      return `${named(fault.from)} can reach ${named(fault.to)} again`
    case 'slow':
      return `messages from ${named(fault.from)} to ${named(fault.to)} take ${times(fault.factor)} as long`
    case 'lose':
      return `${percent(fault.share)} of the messages from ${named(fault.from)} to ${named(fault.to)} get lost`
    case 'duplicate':
      return `${percent(fault.share)} of the messages from ${named(fault.from)} to ${named(fault.to)} arrive twice`
    case 'reorder':
      return `${percent(fault.share)} of the messages from ${named(fault.from)} to ${named(fault.to)} arrive late`
    case 'drift':
      return `the clock of ${fault.machine} runs ${times(fault.rate)} as fast`
    case 'jump':
      return `the clock of ${fault.machine} leaps ${fault.byMs} ms forward`
    case 'skew':
      return `${fault.machine} is ${Math.abs(fault.byMs)} ms ${fault.byMs < 0 ? 'behind' : 'ahead of'} the cluster's clock`
    case 'slowDisk':
      return `the disk of ${fault.machine} takes ${times(fault.factor)} as long`
    case 'fullDisk':
      return `the disk of ${fault.machine} is ${fault.full ? 'full' : 'no longer full'}`
    case 'failDisk':
      return `${percent(fault.share)} of what ${fault.machine} saves fails`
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
