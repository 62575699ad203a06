// Determines which feature gates a configuration enables, and validates the configuration.
//
// No setting is silently ignored. Settings that upstream rejects are reported separately from those that merely have no
// effect here, because test suites that start a kube-apiserver often pass flags that they do not depend on.

import { setOwn } from '../../runtime/std/index.js'
import { allGates, type GateName, type GateState, gateStateOf } from './gate-stage-lookup.js'
import { type Feature, type Gates, gates, switchableGateNames } from './supported-gates.js'
import { type KubernetesVersion, kubernetesVersions, minorOf } from './supported-versions.js'
import { ungatedChanges } from './ungated-changes.js'
import { type BooleanSettings, type GateConfig, withGateDefaults } from './version-and-gate-config.js'

type CompleteGateConfig = Required<GateConfig>

export interface GateResolution {
  /** The switchable gates that are enabled. */
  readonly enabled: readonly GateName[]
  /** The errors for settings that upstream rejects, with upstream's messages. */
  readonly errors: readonly string[]
  /** An explanation for each setting that upstream accepts but that has no effect here. */
  readonly ignored: readonly string[]
  /** The configuration without the settings that have no effect. */
  readonly effective: CompleteGateConfig
}

const stageSwitches: Readonly<Partial<Record<GateState['stage'], string>>> = { alpha: 'AllAlpha', beta: 'AllBeta' }
const apiVersionPatterns: Readonly<Record<string, RegExp>> = {
  'api/all': /./,
  'api/beta': /beta/,
  'api/alpha': /alpha/
}

/** The last result is cached, so that the thousands of kubelets in a thread share one set. */
let cached: { readonly key: string; readonly enabled: Gates } | undefined

/** Returns the features of a cluster that is started with this configuration. */
export function gatesOf(input: GateConfig = {}): Gates {
  const config = withGateDefaults(input)
  const key = JSON.stringify(config)
  if (cached?.key === key) return cached.enabled
  const versions = kubernetesVersions.filter(version => minorOf(version) <= minorOf(config.kubernetesVersion))
  const changed = Object.entries(ungatedChanges).flatMap(([name, since]) =>
    versions.includes(since) ? (name as Feature) : []
  )
  cached = { key, enabled: new Set([...versions, ...changed, ...allGates.filter(name => isEnabled(name, config))]) }
  return cached.enabled
}

export function resolveGates(input: GateConfig): GateResolution {
  const config = withGateDefaults(input)
  const ignored: string[] = []
  const keepEffective = (switches: BooleanSettings, findIgnoredReason: typeof ignoredGateReason): BooleanSettings =>
    Object.fromEntries(
      Object.entries(switches).filter(([name, isOn]) => {
        const reason = findIgnoredReason(name, isOn, config)
        if (reason !== undefined) ignored.push(reason)
        return reason === undefined
      })
    )
  const effective = {
    ...config,
    featureGates: keepEffective(config.featureGates, ignoredGateReason),
    runtimeConfig: keepEffective(config.runtimeConfig, ignoredApiVersionReason)
  }
  const switched = Object.entries(config.featureGates)
  const errors = switched.flatMap(([name, isOn]) => validateGateSetting(name, isOn, config.kubernetesVersion) ?? [])
  if (switched.length > 0) errors.push(...unmetDependencies(config))
  return { enabled: switchableGateNames.filter(name => isEnabled(name, config)), errors, ignored, effective }
}

const isFixed = ({ stage, isLocked }: GateState): boolean => isLocked || stage === 'removed'

/** Returns whether upstream would enable the gate with this configuration. */
function isEnabledUpstream(name: string, state: GateState | undefined, { featureGates }: CompleteGateConfig): boolean {
  if (state === undefined || isFixed(state)) return state?.isOn ?? false
  return featureGates[name] ?? featureGates[stageSwitches[state.stage] ?? name] ?? state.isOn
}

const canSwitch = (name: GateName, { isOn }: GateState): boolean =>
  gates[name]?.switches === 'always' || (gates[name]?.switches === 'off' && isOn)

function isEnabled(name: GateName, config: CompleteGateConfig): boolean {
  const state = gateStateOf(name, config.kubernetesVersion)
  if (state === undefined || !canSwitch(name, state)) return state?.isOn ?? false
  return isEnabledUpstream(name, state, config) && (state.isOn || isServed(gates[name]?.version, config.runtimeConfig))
}

/** An explicit setting for an API version overrides a general one such as `api/beta`. */
function isServed(version: string | undefined, runtimeConfig: BooleanSettings): boolean {
  if (version === undefined) return true
  return (
    runtimeConfig[version] ??
    Object.entries(apiVersionPatterns).some(([name, pattern]) => runtimeConfig[name] === true && pattern.test(version))
  )
}

function validateGateSetting(name: string, isOn: boolean, version: KubernetesVersion): string | undefined {
  if (Object.values(stageSwitches).includes(name)) return undefined
  const state = gateStateOf(name, version)
  if (state?.stage === 'removed') return `unrecognized feature gate: ${name} (Kubernetes ${version} no longer has it)`
  if (state !== undefined)
    return state.isLocked && state.isOn !== isOn
      ? `cannot set feature gate ${name} to ${isOn}, feature is locked to ${!isOn}`
      : undefined
  const first = kubernetesVersions.find(later => gateStateOf(name, later) !== undefined)
  return `unrecognized feature gate: ${name}${first === undefined ? '' : ` (it is new in Kubernetes ${first})`}`
}

function unmetDependencies(config: CompleteGateConfig): string[] {
  const isOn = (name: string): boolean => isEnabledUpstream(name, gateStateOf(name, config.kubernetesVersion), config)
  return allGates.filter(isOn).flatMap(name => {
    const missing = gateStateOf(name, config.kubernetesVersion)?.needs.filter(needed => !isOn(needed)) ?? []
    return missing.length === 0
      ? []
      : `${name} is enabled, but depends on features that are disabled: [${missing.join(' ')}]`
  })
}

function ignoredGateReason(input: string, isOn: boolean, config: CompleteGateConfig): string | undefined {
  const [name, state] = [input as GateName, gateStateOf(input, config.kubernetesVersion)]
  if (state === undefined || isFixed(state) || isEnabled(name, config) === isOn) return undefined
  if (canSwitch(name, state)) return `feature gate ${name} needs --runtime-config ${gates[name]?.version}=true`
  const other = kubernetesVersions.find(version => gateStateOf(name, version)?.isOn === true)
  if (isOn && other !== undefined)
    return `feature gate ${name} is always off in kabuki's ${config.kubernetesVersion}: --kubernetes-version ${other} has it on`
  return `feature gate ${name} is always ${isOn ? 'off' : 'on'} in kabuki`
}

function ignoredApiVersionReason(name: string, isOn: boolean, config: CompleteGateConfig): string | undefined {
  if (Object.hasOwn(apiVersionPatterns, name)) return undefined
  const guardingGates = switchableGateNames.filter(gate => gates[gate]?.version === name)
  if (guardingGates.length === 0) return isOn ? undefined : `kabuki always serves what it has of ${name}`
  if (!isOn) return undefined
  if (guardingGates.every(gate => gateStateOf(gate, config.kubernetesVersion)?.isOn))
    return `kabuki's ${config.kubernetesVersion} does not serve ${name}: its kinds are served as v1`
  return guardingGates.some(gate => isEnabled(gate, config))
    ? undefined
    : `${name} needs --feature-gates ${guardingGates.join(' or ')}=true`
}

/** The features that are enabled with the default configuration. */
export const defaultGates: Gates = /* @__PURE__ */ gatesOf()

// The spellings that Go's `strconv.ParseBool` accepts.
const trueStrings = ['1', 't', 'T', 'true', 'TRUE', 'True']
const falseStrings = ['0', 'f', 'F', 'false', 'FALSE', 'False']

/**
 * Parses `A=true,B=false`, and throws an Error with upstream's message on invalid input (component-base's
 * MapStringBool). `defaultValue` is the value for a name that has none.
 */
export function parseBooleanSettings(text: string, defaultValue?: 'true'): BooleanSettings {
  const switches: Record<string, boolean> = {}
  for (const entry of text.split(',').map(part => part.trim())) {
    if (entry === '') continue
    const equalsIndex = entry.indexOf('=')
    const name = equalsIndex < 0 ? entry : entry.slice(0, equalsIndex).trim()
    const value = equalsIndex < 0 ? defaultValue : entry.slice(equalsIndex + 1).trim()
    if (value === undefined) throw new Error(`missing bool value for ${name}`)
    if (!trueStrings.includes(value) && !falseStrings.includes(value))
      throw new Error(
        `invalid value of ${entry}, err: strconv.ParseBool: parsing ${JSON.stringify(value)}: invalid syntax`
      )
    setOwn(switches, name, trueStrings.includes(value))
  }
  return switches
}
