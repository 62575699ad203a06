// GateChoice: what somebody wants on or off, as `--feature-gates` and `--runtime-config` of kube-apiserver take it, and what becomes of it here.
//
// Nothing is taken and ignored. What upstream refuses and what would have no effect here are told apart: suites that start a kube-apiserver
// pass flags on that they can do without.

import { setOwn } from '../../runtime/std/index.js'
import { alwaysOff, alwaysOn, lockedOff, lockedOn } from './fixed.js'
import { defaultGates, type Gate, type GateName, gateNames, gates } from './gates.js'

/** `{ ImageVolume: true }` */
export type Switches = Readonly<Record<string, boolean>>

export interface GateChoice {
  readonly featureGates?: Switches
  /** `{ 'admissionregistration.k8s.io/v1beta1': true }`, `{ 'api/beta': true }` */
  readonly runtimeConfig?: Switches
}

export interface Decision {
  /** The gates that are open. */
  readonly open: readonly GateName[]
  /** What upstream refuses, in its words. */
  readonly refused: readonly string[]
  /** What upstream takes, and what has no effect here: why. */
  readonly idle: readonly string[]
}

const stages: Readonly<Record<string, Gate['stage']>> = { AllAlpha: 'alpha', AllBeta: 'beta' }
const versionsOf: Readonly<Record<string, RegExp>> = { 'api/all': /./, 'api/beta': /beta/, 'api/alpha': /alpha/ }

export function decideGates({ featureGates = {}, runtimeConfig = {} }: GateChoice): Decision {
  const refused = Object.entries(featureGates).flatMap(([name, isOn]) => refusalOf(name, isOn) ?? [])
  const wanted = gateNames.filter(name => featureGates[name] ?? featureGates[stageNameOf(name)] ?? defaultGates.has(name))
  const open = wanted.filter(name => isServed(gates[name].version, runtimeConfig))
  const idle = [
    ...Object.entries(featureGates).flatMap(([name, isOn]) => idleGate(name, isOn, open) ?? []),
    ...Object.entries(runtimeConfig).flatMap(([name, isOn]) => idleVersion(name, isOn, open) ?? [])
  ]
  return { open, refused, idle }
}

/** Opens these, and no others. */
export const choiceOf = (open: readonly GateName[]): Required<GateChoice> => ({
  featureGates: Object.fromEntries(gateNames.map(name => [name, open.includes(name)])),
  runtimeConfig: Object.fromEntries(open.flatMap(name => (gates[name].version === undefined ? [] : [[gates[name].version, true]])))
})

const stageNameOf = (name: GateName): string => (gates[name].stage === 'alpha' ? 'AllAlpha' : 'AllBeta')

/** What is named counts more than its stage. */
function isServed(version: string | undefined, config: Switches): boolean {
  if (version === undefined) return true
  return config[version] ?? Object.entries(versionsOf).some(([name, pattern]) => config[name] === true && pattern.test(version))
}

function refusalOf(name: string, isOn: boolean): string | undefined {
  if ((isOn ? lockedOff : lockedOn).has(name)) return `cannot set feature gate ${name} to ${isOn}, feature is locked to ${!isOn}`
  const isKnown = Object.hasOwn(gates, name) || Object.hasOwn(stages, name)
  if (isKnown || [alwaysOn, alwaysOff, lockedOn, lockedOff].some(names => names.has(name))) return undefined
  return `unrecognized feature gate: ${name}`
}

function idleGate(name: string, isOn: boolean, open: readonly string[]): string | undefined {
  if ((isOn ? alwaysOff : alwaysOn).has(name)) return `feature gate ${name} is always ${isOn ? 'off' : 'on'} in kabuki`
  if (!isOn || !Object.hasOwn(gates, name) || open.includes(name)) return undefined
  return `feature gate ${name} needs --runtime-config ${gates[name as GateName].version}=true`
}

function idleVersion(name: string, isOn: boolean, open: readonly GateName[]): string | undefined {
  if (Object.hasOwn(versionsOf, name)) return undefined
  const behind = gateNames.filter(gate => gates[gate].version === name)
  if (behind.length === 0) return isOn ? undefined : `kabuki always serves what it has of ${name}`
  return !isOn || behind.some(gate => open.includes(gate)) ? undefined : `${name} needs --feature-gates ${behind.join(' or ')}=true`
}

// As Go reads them.
const trues = ['1', 't', 'T', 'true', 'TRUE', 'True']
const falses = ['0', 'f', 'F', 'false', 'FALSE', 'False']

/** `A=true,B=false`. Throws an Error in upstream's words (component-base's MapStringBool). `unsaid`: what a name without a value means. */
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
