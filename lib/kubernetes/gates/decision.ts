// Determines which feature gates a configuration enables, and validates the configuration.
//
// No setting is silently ignored. Settings that upstream rejects are reported separately from those that merely have no
// effect here, because test suites that start a kube-apiserver often pass flags that they do not depend on.

import { setOwn } from '../../runtime/std/index.js'
import { changes } from './changes.js'
import { choiceOf, type GateChoice, type Switches } from './choice.js'
import { type Feature, type Gates, gateNames, gates } from './gates.js'
import { allGates, type GateName, type GateState, stateOf } from './state.js'
import { type KubernetesVersion, kubernetesVersions, minorOf } from './versions.js'

type Choice = Required<GateChoice>

export interface Decision {
  /** The switchable gates that are enabled. */
  readonly open: readonly GateName[]
  /** The errors for settings that upstream rejects, with upstream's messages. */
  readonly refused: readonly string[]
  /** An explanation for each setting that upstream accepts but that has no effect here. */
  readonly idle: readonly string[]
  /** The configuration without the settings that have no effect. */
  readonly effective: Choice
}

const stageSwitches: Readonly<Partial<Record<GateState['stage'], string>>> = { alpha: 'AllAlpha', beta: 'AllBeta' }
const versionsOf: Readonly<Record<string, RegExp>> = { 'api/all': /./, 'api/beta': /beta/, 'api/alpha': /alpha/ }

/** The last result is cached, so that the thousands of kubelets in a thread share one set. */
let last: { readonly key: string; readonly open: Gates } | undefined

/** Returns the features of a cluster that is started with this configuration. */
export function gatesOf(given: GateChoice = {}): Gates {
  const choice = choiceOf(given)
  const key = JSON.stringify(choice)
  if (last?.key === key) return last.open
  const versions = kubernetesVersions.filter(version => minorOf(version) <= minorOf(choice.kubernetesVersion))
  const changed = Object.entries(changes).flatMap(([name, since]) => (versions.includes(since) ? (name as Feature) : []))
  last = { key, open: new Set([...versions, ...changed, ...allGates.filter(name => isOpen(name, choice))]) }
  return last.open
}

export function decideGates(given: GateChoice): Decision {
  const choice = choiceOf(given)
  const idle: string[] = []
  const withEffect = (switches: Switches, whyIdle: typeof idleGate): Switches =>
    Object.fromEntries(
      Object.entries(switches).filter(([name, isOn]) => {
        const why = whyIdle(name, isOn, choice)
        if (why !== undefined) idle.push(why)
        return why === undefined
      })
    )
  const effective = {
    ...choice,
    featureGates: withEffect(choice.featureGates, idleGate),
    runtimeConfig: withEffect(choice.runtimeConfig, idleVersion)
  }
  const switched = Object.entries(choice.featureGates)
  const refused = switched.flatMap(([name, isOn]) => refusalOf(name, isOn, choice.kubernetesVersion) ?? [])
  if (switched.length > 0) refused.push(...unmetNeeds(choice))
  return { open: gateNames.filter(name => isOpen(name, choice)), refused, idle, effective }
}

const isFixed = ({ stage, isLocked }: GateState): boolean => isLocked || stage === 'removed'

/** Returns whether upstream would enable the gate with this configuration. */
function isWanted(name: string, state: GateState | undefined, { featureGates }: Choice): boolean {
  if (state === undefined || isFixed(state)) return state?.isOn ?? false
  return featureGates[name] ?? featureGates[stageSwitches[state.stage] ?? name] ?? state.isOn
}

const canSwitch = (name: GateName, { isOn }: GateState): boolean =>
  gates[name]?.switches === 'always' || (gates[name]?.switches === 'off' && isOn)

function isOpen(name: GateName, choice: Choice): boolean {
  const state = stateOf(name, choice.kubernetesVersion)
  if (state === undefined || !canSwitch(name, state)) return state?.isOn ?? false
  return isWanted(name, state, choice) && (state.isOn || isServed(gates[name]?.version, choice.runtimeConfig))
}

/** An explicit setting for an API version overrides a general one such as `api/beta`. */
function isServed(version: string | undefined, config: Switches): boolean {
  if (version === undefined) return true
  return config[version] ?? Object.entries(versionsOf).some(([name, pattern]) => config[name] === true && pattern.test(version))
}

function refusalOf(name: string, isOn: boolean, version: KubernetesVersion): string | undefined {
  if (Object.values(stageSwitches).includes(name)) return undefined
  const state = stateOf(name, version)
  if (state?.stage === 'removed') return `unrecognized feature gate: ${name} (Kubernetes ${version} no longer has it)`
  if (state !== undefined)
    return state.isLocked && state.isOn !== isOn ? `cannot set feature gate ${name} to ${isOn}, feature is locked to ${!isOn}` : undefined
  const first = kubernetesVersions.find(later => stateOf(name, later) !== undefined)
  return `unrecognized feature gate: ${name}${first === undefined ? '' : ` (it is new in Kubernetes ${first})`}`
}

function unmetNeeds(choice: Choice): string[] {
  const isOn = (name: string): boolean => isWanted(name, stateOf(name, choice.kubernetesVersion), choice)
  return allGates.filter(isOn).flatMap(name => {
    const missing = stateOf(name, choice.kubernetesVersion)?.needs.filter(needed => !isOn(needed)) ?? []
    return missing.length === 0 ? [] : `${name} is enabled, but depends on features that are disabled: [${missing.join(' ')}]`
  })
}

function idleGate(given: string, isOn: boolean, choice: Choice): string | undefined {
  const [name, state] = [given as GateName, stateOf(given, choice.kubernetesVersion)]
  if (state === undefined || isFixed(state) || isOpen(name, choice) === isOn) return undefined
  if (canSwitch(name, state)) return `feature gate ${name} needs --runtime-config ${gates[name]?.version}=true`
  const other = kubernetesVersions.find(version => stateOf(name, version)?.isOn === true)
  if (isOn && other !== undefined)
    return `feature gate ${name} is always off in kabuki's ${choice.kubernetesVersion}: --kubernetes-version ${other} has it on`
  return `feature gate ${name} is always ${isOn ? 'off' : 'on'} in kabuki`
}

function idleVersion(name: string, isOn: boolean, choice: Choice): string | undefined {
  if (Object.hasOwn(versionsOf, name)) return undefined
  const behind = gateNames.filter(gate => gates[gate]?.version === name)
  if (behind.length === 0) return isOn ? undefined : `kabuki always serves what it has of ${name}`
  if (!isOn) return undefined
  if (behind.every(gate => stateOf(gate, choice.kubernetesVersion)?.isOn))
    return `kabuki's ${choice.kubernetesVersion} does not serve ${name}: its kinds are served as v1`
  return behind.some(gate => isOpen(gate, choice)) ? undefined : `${name} needs --feature-gates ${behind.join(' or ')}=true`
}

/** The features that are enabled with the default configuration. */
export const defaultGates: Gates = /* @__PURE__ */ gatesOf()

// The spellings that Go's `strconv.ParseBool` accepts.
const trues = ['1', 't', 'T', 'true', 'TRUE', 'True']
const falses = ['0', 'f', 'F', 'false', 'FALSE', 'False']

/**
 * Parses `A=true,B=false`, and throws an Error with upstream's message on invalid input (component-base's
 * MapStringBool). `unsaid` is the value for a name that has none.
 */
export function switchesOf(text: string, unsaid?: 'true'): Switches {
  const switches: Record<string, boolean> = {}
  for (const one of text.split(',').map(part => part.trim())) {
    if (one === '') continue
    const at = one.indexOf('=')
    const name = at < 0 ? one : one.slice(0, at).trim()
    const value = at < 0 ? unsaid : one.slice(at + 1).trim()
    if (value === undefined) throw new Error(`missing bool value for ${name}`)
    if (!trues.includes(value) && !falses.includes(value))
      throw new Error(`invalid value of ${one}, err: strconv.ParseBool: parsing ${JSON.stringify(value)}: invalid syntax`)
    setOwn(switches, name, trues.includes(value))
  }
  return switches
}
