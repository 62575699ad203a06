// Lists the options and targets that a kind of fault accepts, including those that all faults share.

import type { FaultKind, TargetType } from './fault-kind-definition.js'
import { durationMsMax, type FaultOption, readOption, throwExpected } from './options.js'

export interface TargetParameter {
  readonly name: string
  readonly help: string
  readonly isRequired: boolean
  /** If present, the argument is one of these words instead of a target. */
  readonly choices?: readonly string[]
}

const pickMax = 10_000

const optionsCache = new WeakMap<FaultKind, Readonly<Record<string, FaultOption>>>()
const forMs: FaultOption = {
  type: 'duration',
  flag: 'for',
  help: 'end the fault after this time',
  min: 0,
  max: durationMsMax
}
const seed: FaultOption = {
  type: 'integer',
  flag: 'seed',
  help: 'seed for the choice of --pick',
  min: 0,
  max: 2 ** 32 - 1
}
const pick: FaultOption = {
  type: 'other',
  flag: 'pick',
  placeholder: 'n|share',
  help: 'hit only some of the matches, such as 1 or 50%',
  read(value) {
    const isShare = typeof value === 'string' && value.endsWith('%')
    try {
      const read = readOption(
        isShare ? { ...forMs, type: 'share' } : { ...forMs, type: 'integer', min: 1, max: pickMax },
        value
      )
      return isShare ? value : read
    } catch {
      return throwExpected(`a number from 1 to ${pickMax}, or a percentage such as 50%`)
    }
  }
}

/** Returns all options of a kind of fault, keyed by field name. */
export function faultOptionsOf(kind: FaultKind): Readonly<Record<string, FaultOption>> {
  const kindOptions = kind.options as Readonly<Record<string, FaultOption>>
  return optionsCache.getOrInsertComputed(kind, () =>
    kind.endsFaults === true ? kindOptions : { ...kindOptions, forMs, pick, seed: kindOptions.seed ?? seed }
  )
}

const podsHelp = 'pod/web-0, pod/NAMESPACE/web-0, or by label: pod/app=web'
const machinesHelp =
  'a machine, a role such as store:leader (its machine is hit), a glob, zone/a, pool/gpu, or a comma-separated list'
const componentsHelp = 'a machine, a thread, an actor, a role (scheduler, store:leader), a glob, zone/a or pool/gpu'
const parametersByTargetType: Readonly<Record<TargetType, readonly (readonly [name: string, help: string])[]>> = {
  part: [['target', componentsHelp]],
  component: [
    [
      'component',
      'a store member, apiserver, controller-manager, scheduler, kubelet, kube-proxy or control plane machine, by name, role or glob'
    ]
  ],
  server: [['target', "service/[NAMESPACE/]NAME[:PORT], apiserver, one of several by name, or '*/apiserver' for all"]],
  'part or pod': [['target', `${componentsHelp}; ${podsHelp}`]],
  machine: [['machine', machinesHelp]],
  'pod or machine': [['target', `${machinesHelp}; ${podsHelp}`]],
  node: [['node', 'a node, a glob, zone/a, pool/gpu, or a comma-separated list']],
  link: [
    ['target', `${machinesHelp}; ${podsHelp}`],
    ['other', 'the other end of the link; default: all others']
  ],
  pod: [['pod', podsHelp]],
  'future pod': [['pod', podsHelp]],
  rule: [['rule', 'a rule id from `kabuki chaos list`; default: all']],
  'part or nothing': [['component', 'a cluster component, such as scheduler or deployment-controller']]
}

/** Describes the elements of a fault's `targets`, which are the positional arguments of its command. */
export function targetParametersOf(kind: FaultKind): readonly TargetParameter[] {
  const { targetType, extraArgument, endsFaults, takesControlPlane } = kind
  const parameters = parametersByTargetType[takesControlPlane === true ? 'machine' : targetType].map(
    ([name, help], at): TargetParameter => ({
      name,
      help,
      isRequired: at === 0 && endsFaults !== true && targetType !== 'part or nothing'
    })
  )
  if (endsFaults === true && targetType !== 'rule' && parameters[0] !== undefined)
    parameters[0] = {
      name: 'target',
      help: 'a fault id, or the target that the fault was given; default: all',
      isRequired: false
    }
  return extraArgument === undefined ? parameters : [...parameters, { ...extraArgument, help: '', isRequired: true }]
}
