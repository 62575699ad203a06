// Form: all the fields and targets that a fault of one kind may have: its own, and those that every fault has.

import type { FaultKind, Takes } from './kind.js'
import { durationMsMax, expected, type FaultOption, readOption } from './options.js'

export interface Slot {
  readonly name: string
  readonly help: string
  readonly isRequired: boolean
  /** It is one of these words, and no target. */
  readonly choices?: readonly string[]
}

const pickMax = 10_000

const forMs: FaultOption = { type: 'duration', flag: 'for', help: 'end it after that long', min: 0, max: durationMsMax }
const seed: FaultOption = { type: 'integer', flag: 'seed', help: 'the same seed picks the same', min: 0, max: 2 ** 32 - 1 }
const pick: FaultOption = {
  type: 'other',
  flag: 'pick',
  placeholder: 'n|share',
  help: 'hit only so many of what the target names: 1, or 50%',
  read(value) {
    const isShare = typeof value === 'string' && value.endsWith('%')
    try {
      const read = readOption(isShare ? { ...forMs, type: 'share' } : { ...forMs, type: 'integer', min: 1, max: pickMax }, value)
      return isShare ? value : read
    } catch {
      return expected(`a number from 1 to ${pickMax}, or a share such as 50%`)
    }
  }
}

/** By the names of their fields. */
export function optionsOf({ options, mends }: FaultKind): Readonly<Record<string, FaultOption>> {
  const own = options as Readonly<Record<string, FaultOption>>
  return mends === true ? own : { ...own, forMs, pick, seed: own.seed ?? seed }
}

const pods = 'pod/web-0, pod/NAMESPACE/web-0, or by label: pod/app=web'
const machines = 'a machine, a role for its machine (store:leader), a glob, zone/a, or several with commas between'
const parts = 'a machine, a thread or an actor; a role (scheduler, store:leader), a glob, zone/a'
const slots: Readonly<Record<Takes, readonly (readonly [name: string, help: string])[]>> = {
  part: [['target', parts]],
  'part or pod': [['target', `${parts}; ${pods}`]],
  machine: [['machine', machines]],
  node: [['node', 'a node, a glob, zone/a, or several with commas between']],
  link: [
    ['machine', machines],
    ['other', 'default: all others']
  ],
  pod: [['pod', pods]],
  'future pod': [['pod', pods]],
  rule: [['rule', 'its id, as `kabuki chaos list` shows it; default: all']],
  'part or nothing': [['component', 'one of the cluster’s own, such as scheduler or deployment-controller']]
}

/** The elements of `targets`, which are the arguments of its command. */
export function slotsOf({ takes, word, mends }: FaultKind): readonly Slot[] {
  const own = slots[takes].map(
    ([name, help], at): Slot => ({ name, help, isRequired: at === 0 && mends !== true && takes !== 'part or nothing' })
  )
  if (mends === true && takes !== 'rule' && own[0] !== undefined)
    own[0] = { name: 'target', help: 'as it was named when it was broken, or the id of a fault; default: all', isRequired: false }
  return word === undefined ? own : [...own, { ...word, help: '', isRequired: true }]
}
