// Records the nemesis' changes as faults in the history, so that the trace of a seed can explain their effects.

import { machineOf } from '../actor/index.js'
import type { FaultEffect, FaultEntry, FaultStrength } from '../trace/index.js'
import type { WorldChange } from './apply-and-heal-faults.js'
import { describeWorldChange, isHarmful } from './describe-fault-or-repair.js'

const effects: Partial<Record<WorldChange['fault'], FaultEffect>> = {
  crashActor: 'down',
  crashThread: 'down',
  crashMachine: 'down',
  pauseActor: 'paused',
  pauseThread: 'paused',
  pauseMachine: 'paused',
  cut: 'cut',
  slow: 'degraded',
  lose: 'degraded',
  drift: 'clock',
  skew: 'clock',
  jump: 'clock',
  slowDisk: 'disk',
  fullDisk: 'disk',
  failDisk: 'disk'
}
/** These changes have no repair. A supervisor restarts what they kill. */
const instantChanges = new Set<WorldChange['fault']>(['crashActor', 'crashThread', 'jump'])

function targetOf(change: WorldChange): string {
  if ('from' in change) return change.from === '*' ? `${change.to}>*` : `${change.from}>${change.to}`
  if ('machine' in change) return change.machine
  return 'thread' in change ? change.thread : change.actor
}

const harmless: FaultStrength = { delayMs: 0, failShare: 0, rate: 1 }

/** A slow link or disk multiplies a random delay, so its strength is not known. */
function strengthOf(change: WorldChange): FaultStrength | undefined {
  if (change.fault === 'skew') return { ...harmless, offsetMs: change.byMs }
  if (change.fault === 'jump') return { ...harmless, delayMs: change.byMs }
  if (change.fault === 'drift') return { ...harmless, rate: change.rate }
  return 'share' in change ? { ...harmless, failShare: change.share } : undefined
}

export class WorldChangeHistory {
  readonly #record: (entry: FaultEntry) => void
  readonly #active = new Map<string, FaultEntry>()
  #count = 0

  constructor(record: (entry: FaultEntry) => void) {
    this.#record = record
  }

  add(change: WorldChange): void {
    const action = change.fault.replace('restart', 'crash').replace('resume', 'pause').replace('heal', 'cut')
    const target = targetOf(change)
    const key = `${action} ${target}`
    this.#end(key)
    const effect = effects[change.fault]
    if (effect === undefined || !isHarmful(change)) return
    const text = describeWorldChange(change)
    const entry: FaultEntry = {
      type: 'fault',
      phase: 'began',
      id: `${action}-${++this.#count}`,
      action,
      text,
      effect,
      targets: [target],
      isInstant: instantChanges.has(change.fault) ? true : undefined,
      strength: strengthOf(change)
    }
    this.#active.set(key, entry)
    this.#record(entry)
    if (instantChanges.has(change.fault)) this.#end(key)
  }

  /** Ends the faults that involve none of these machines. */
  heal(unhealedMachines: readonly string[]): void {
    for (const [key, { targets }] of this.#active)
      if (!targets.flatMap(target => target.split('>')).some(end => unhealedMachines.includes(machineOf(end))))
        this.#end(key)
  }

  #end(key: string): void {
    const entry = this.#active.get(key)
    this.#active.delete(key)
    if (entry !== undefined) this.#record({ ...entry, phase: 'ended', targets: [] })
  }
}
