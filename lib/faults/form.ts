// Lists the options and targets that a kind of fault accepts, including those that all faults share.

import type { FaultKind, Takes } from './kind.js'
import { durationMsMax, expected, type FaultOption, readOption } from './options.js'

export interface Slot {
  readonly name: string
  readonly help: string
  readonly isRequired: boolean
  /** If present, the argument is one of these words instead of a target. */
  readonly choices?: readonly string[]
}

const pickMax = 10_000

const allOptions = new WeakMap<FaultKind, Readonly<Record<string, FaultOption>>>()
const forMs: FaultOption = { type: 'duration', flag: 'for', help: 'end the fault after this time', min: 0, max: durationMsMax }
const seed: FaultOption = { type: 'integer', flag: 'seed', help: 'seed for the choice of --pick', min: 0, max: 2 ** 32 - 1 }
const pick: FaultOption = {
  type: 'other',
  flag: 'pick',
  placeholder: 'n|share',
  help: 'hit only some of the matches, such as 1 or 50%',
  read(value) {
    const isShare = typeof value === 'string' && value.endsWith('%')
    try {
      const read = readOption(isShare ? { ...forMs, type: 'share' } : { ...forMs, type: 'integer', min: 1, max: pickMax }, value)
      return isShare ? value : read
    } catch {
      return expected(`a number from 1 to ${pickMax}, or a percentage such as 50%`)
    }
  }
}

/** Returns all options of a kind of fault, keyed by field name. */
export function optionsOf(kind: FaultKind): Readonly<Record<string, FaultOption>> {
  const own = kind.options as Readonly<Record<string, FaultOption>>
  const all = allOptions.get(kind) ?? (kind.mends === true ? own : { ...own, forMs, pick, seed: own.seed ?? seed })
  allOptions.set(kind, all)
  return all
}

const pods = 'pod/web-0, pod/NAMESPACE/web-0, or by label: pod/app=web'
const machines = 'a machine, a role such as store:leader (its machine is hit), a glob, zone/a, or a comma-separated list'
const parts = 'a machine, a thread, an actor, a role (scheduler, store:leader), a glob or zone/a'
const slots: Readonly<Record<Takes, readonly (readonly [name: string, help: string])[]>> = {
  part: [['target', parts]],
  'part or pod': [['target', `${parts}; ${pods}`]],
  machine: [['machine', machines]],
  node: [['node', 'a node, a glob, zone/a, or a comma-separated list']],
  link: [
    ['target', `${machines}; ${pods}`],
    ['other', 'default: all others']
  ],
  pod: [['pod', pods]],
  'future pod': [['pod', pods]],
  rule: [['rule', 'a rule id from `kabuki chaos list`; default: all']],
  'part or nothing': [['component', 'a cluster component, such as scheduler or deployment-controller']]
}

/** Describes the elements of a fault's `targets`, which are the positional arguments of its command. */
export function slotsOf({ takes, word, mends }: FaultKind): readonly Slot[] {
  const own = slots[takes].map(
    ([name, help], at): Slot => ({ name, help, isRequired: at === 0 && mends !== true && takes !== 'part or nothing' })
  )
  if (mends === true && takes !== 'rule' && own[0] !== undefined)
    own[0] = { name: 'target', help: 'a fault id, or the target that the fault was given; default: all', isRequired: false }
  return word === undefined ? own : [...own, { ...word, help: '', isRequired: true }]
}
