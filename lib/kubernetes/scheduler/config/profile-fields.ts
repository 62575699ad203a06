// Parses one of the `profiles` of a KubeSchedulerConfiguration. A plugin is enabled either at all extension points
// (`multiPoint`) or at individual ones. The plugin sets are merged by upstream's rules (mergePlugins and
// expandMultiPointPlugins).

import type { Gates } from '../../gates/index.js'
import { Fields } from '../../object/index.js'
import type { FilterStart, Plugin } from '../framework/plugin.js'
import { defaultPlugins } from '../plugins/index.js'
import { defaultPreemption, type PreemptionRules, type Profile } from './profile.js'

interface Entry {
  readonly name: string
  readonly weight: number | undefined
}

interface PluginSet {
  readonly enabled: readonly Entry[]
  readonly disabled: ReadonlySet<string>
}

/** The plugins at the extension points that neither filter nor score. They cannot be disabled. */
const fixedParts = {
  preEnqueue: ['SchedulingGates', 'DynamicResources'],
  queueSort: ['PrioritySort'],
  bind: ['DefaultBinder'],
  reserve: ['VolumeBinding', 'DynamicResources'],
  preBind: ['VolumeBinding', 'DynamicResources'],
  permit: [],
  postBind: []
} as const
const fit = 'NodeResourcesFit'
const postFilter = ['DynamicResources', 'DefaultPreemption'] as const
/** These plugins need no PreFilter or PreScore step. */
const withoutPreparation = new Set(['NodeUnschedulable', 'NodeName', 'TaintToleration', 'ImageLocality'])

/** All available plugins, both built-in and from the user. */
interface Known {
  readonly gates: Gates
  readonly byName: ReadonlyMap<string, Plugin>
  /** The default `multiPoint` plugins, in upstream's order. */
  readonly defaults: readonly Entry[]
}

function knownWith(users: readonly Plugin[], gates: Gates): Known {
  const own = defaultPlugins.filter(({ gate }) => gate === undefined || gates.has(gate))
  const byName = new Map([...own, ...users].map(plugin => [plugin.name, plugin]))
  const names = ['SchedulingGates', 'PrioritySort', ...byName.keys(), 'DefaultPreemption', 'DefaultBinder']
  return { gates, byName, defaults: names.map(name => ({ name, weight: byName.get(name)?.weight })) }
}

export interface ProfileDefaults {
  readonly schedulerName: string
  readonly percentage: number
  readonly gates: Gates
  /** The resources that extenders account for instead of the scheduler. */
  readonly ignored: readonly string[]
  /** The placeholders for the user's plugins. */
  readonly users: readonly Plugin[]
}

export function profileOf(fields: Fields, { schedulerName, percentage, ignored, users, gates }: ProfileDefaults): Profile {
  const known = knownWith(users, gates)
  const { byName } = known
  const { plugins, preemption } = configured(known, fields.maps('pluginConfig'), ignored)
  const sets = fields.map('plugins')
  const multiPoint = merged(
    known,
    setOf(known, sets, 'multiPoint', () => true)
  )
  const at = (point: string, extendsIt: (name: string) => boolean): Entry[] =>
    expanded(multiPoint, setOf(known, sets, point, extendsIt), extendsIt)
  const filters = (name: string): boolean => byName.get(name)?.filter !== undefined
  const scores = (name: string): boolean => {
    const { score, scoreGate } = byName.get(name) ?? {}
    return score !== undefined && (scoreGate === undefined || gates.has(scoreGate))
  }
  const prepared = { filter: at('preFilter', filters), score: at('preScore', scores) }
  const asked = { filter: at('filter', filters), score: at('score', scores) }
  const prepares = (name: string): boolean => !withoutPreparation.has(name) && byName.get(name)?.isElsewhere !== true
  for (const part of ['filter', 'score'] as const) {
    const lacks = asked[part].find(
      ({ name }) =>
        prepares(name) && (part === 'filter' || byName.get(name)?.scoreGate === undefined) && !prepared[part].some(one => one.name === name)
    )
    const point = part === 'filter' ? 'preFilter' : 'preScore'
    if (lacks !== undefined) sets.fault(point, `${lacks.name} needs it for its ${part}: disable it there, too`)
  }
  for (const [point, names] of Object.entries(fixedParts)) {
    const found = at(point, name => (names as readonly string[]).includes(name))
    const wanted = names.filter(name => !byName.has(name) || asked.filter.some(one => one.name === name))
    for (const name of wanted) if (!found.some(one => one.name === name)) sets.fault(point, `cannot do without ${name}`)
  }
  const afterwards = at('postFilter', name => (postFilter as readonly string[]).includes(name)).map(({ name }) => name)
  sets.end()
  const own = fields.whole('percentageOfNodesToScore', percentage, { min: 0, max: 100 })
  fields.end()
  return {
    schedulerName,
    plugins: assembled(plugins, prepared.filter, asked),
    preemption: afterwards.includes('DefaultPreemption') ? preemption : undefined,
    deallocates: afterwards.includes('DynamicResources'),
    percentageOfNodesToScore: own
  }
}

/** Applies `pluginConfig`, and returns the configured plugins by name. */
function configured(
  { byName, gates }: Known,
  configs: readonly Fields[],
  ignored: readonly string[]
): { readonly plugins: ReadonlyMap<string, Plugin>; readonly preemption: PreemptionRules } {
  const plugins = new Map(byName)
  const seen = new Set<string>()
  let preemption = defaultPreemption
  for (const config of configs) {
    const name = config.text('name')
    const given = config.map('args')
    // As in upstream, the resources that extenders mark as ignored replace the `ignoredResources` argument.
    const args = name === fit && ignored.length > 0 ? given.with({ ignoredResources: ignored }) : given
    args.fixed('apiVersion', ['kubescheduler.config.k8s.io/v1'], 'must be kubescheduler.config.k8s.io/v1')
    args.fixed('kind', [`${name}Args`], `must be ${name}Args`)
    const plugin = plugins.get(name)
    if (seen.has(name)) config.fault('name', `${name} is configured already`)
    else if (name === 'DefaultPreemption') preemption = preemptionOf(args)
    else if (plugin?.configured !== undefined) plugins.set(name, plugin.configured(args, gates))
    else config.fault('name', plugin === undefined ? unknown(name) : `${name} takes no arguments`)
    seen.add(name)
    args.end()
    config.end()
  }
  const fitted = ignored.length === 0 || seen.has(fit) ? undefined : plugins.get(fit)?.configured
  if (fitted !== undefined) plugins.set(fit, fitted(new Fields({ ignoredResources: ignored }), gates))
  return { plugins, preemption }
}

function preemptionOf(args: Fields): PreemptionRules {
  const candidatesPercentage = args.whole('minCandidateNodesPercentage', defaultPreemption.candidatesPercentage, { min: 0, max: 100 })
  const candidatesMin = args.whole('minCandidateNodesAbsolute', defaultPreemption.candidatesMin, { min: 0 })
  if (candidatesPercentage + candidatesMin === 0) args.fault('minCandidateNodesPercentage', 'cannot be 0 if minCandidateNodesAbsolute is')
  return { candidatesPercentage, candidatesMin }
}

const unknown = (name: string): string => `there is no plugin ${JSON.stringify(name)}`

function setOf({ defaults }: Known, sets: Fields, point: string, extendsIt: (name: string) => boolean): PluginSet {
  const set = sets.map(point)
  const known = new Set(defaults.map(({ name }) => name))
  const names = new Set<string>()
  const enabled = set.maps('enabled').map(entry => {
    const name = entry.text('name')
    const weight = entry.raw('weight') === undefined ? undefined : entry.whole('weight', 1, { min: 0 })
    if (!known.has(name)) entry.fault('name', unknown(name))
    else if (!extendsIt(name)) entry.fault('name', `${name} does not implement ${point}`)
    else if (names.has(name)) entry.fault('name', `${name} is already listed`)
    names.add(name)
    entry.end()
    return { name, weight }
  })
  const disabled = set.maps('disabled').map(entry => {
    const name = entry.text('name')
    entry.raw('weight')
    entry.end()
    if (name !== '*' && !known.has(name)) entry.fault('name', unknown(name))
    return name
  })
  set.end()
  return { enabled: enabled.filter(({ name }) => extendsIt(name)), disabled: new Set(disabled) }
}

/** Returns the default plugins, followed by those that the user adds. A default plugin that the user lists again keeps its position. */
function merged({ defaults }: Known, { enabled, disabled }: PluginSet): Entry[] {
  const kept = disabled.has('*') ? [] : defaults.filter(({ name }) => !disabled.has(name))
  const replaced = kept.map(entry => enabled.find(({ name }) => name === entry.name) ?? entry)
  return [...replaced, ...enabled.filter(entry => !replaced.includes(entry))]
}

/**
 * Combines the plugins of one extension point with the `multiPoint` plugins. Those in both sets come first, in the
 * user's order and with the point's settings.
 */
function expanded(multiPoint: readonly Entry[], { enabled, disabled }: PluginSet, extendsIt: (name: string) => boolean): Entry[] {
  const given = disabled.has('*') ? [] : multiPoint.filter(({ name }) => extendsIt(name) && !disabled.has(name))
  const isIn = (entries: readonly Entry[], { name }: Entry): boolean => entries.some(one => one.name === name)
  return [
    ...enabled.filter(entry => isIn(given, entry)),
    ...given.filter(entry => !isIn(enabled, entry)),
    ...enabled.filter(entry => !isIn(given, entry))
  ]
}

/** Returns a single list of plugins in filter order. Each has only the steps that this profile enables for it. */
function assembled(
  plugins: ReadonlyMap<string, Plugin>,
  prepared: readonly Entry[],
  asked: { readonly filter: readonly Entry[]; readonly score: readonly Entry[] }
): Plugin[] {
  const names = new Set([...asked.filter, ...prepared, ...asked.score].map(({ name }) => name))
  return [...names].flatMap(name => {
    const plugin = plugins.get(name)
    if (plugin === undefined) return []
    const { filter, score: _score, weight: _weight, ...rest } = plugin
    const scored = asked.score.find(one => one.name === name)
    const isIn = (entries: readonly Entry[]): boolean => entries.some(one => one.name === name)
    const own =
      filter === undefined || !isIn([...asked.filter, ...prepared]) ? undefined : isIn(asked.filter) ? filter : withoutNodes(filter)
    return {
      ...rest,
      ...(own === undefined ? {} : { filter: own }),
      ...(scored === undefined || plugin.score === undefined ? {} : { score: plugin.score, weight: scored.weight || 1 })
    }
  })
}

/** Keeps a plugin's PreFilter step but drops its per-node filter. */
const withoutNodes =
  (filter: NonNullable<Plugin['filter']>): NonNullable<Plugin['filter']> =>
  (pod, cluster): FilterStart | undefined => {
    const started = filter(pod, cluster)
    if (started === undefined) return undefined
    const { filter: _filter, ...rest } = started
    return rest
  }
