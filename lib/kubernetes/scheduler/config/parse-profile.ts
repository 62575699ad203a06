// Parses one of the `profiles` of a KubeSchedulerConfiguration. A plugin is enabled either at all extension points
// (`multiPoint`) or at individual ones. The plugin sets are merged by upstream's rules (mergePlugins and
// expandMultiPointPlugins).

import type { Gates } from '../../feature-gates/index.js'
import { ConfigReader } from '../../object/index.js'
import type { FilterStart, Plugin } from '../framework/plugin.js'
import { defaultPlugins, optionalPlugins } from '../plugins/index.js'
import { defaultPreemption, type PreemptionRules, type SchedulerProfile } from './profile.js'

interface PluginEntry {
  readonly name: string
  readonly weight: number | undefined
}

interface PluginSet {
  readonly enabled: readonly PluginEntry[]
  readonly disabled: ReadonlySet<string>
}

/**
 * The plugins that a profile must keep at these extension points. A plugin that has a filter is required only if that
 * filter is enabled.
 */
const requiredPlugins = {
  preEnqueue: ['SchedulingGates', 'DynamicResources'],
  queueSort: ['PrioritySort'],
  bind: ['DefaultBinder'],
  reserve: ['VolumeBinding', 'DynamicResources'],
  preBind: ['VolumeBinding', 'DynamicResources'],
  permit: [],
  postBind: []
} as const
const fitPluginName = 'NodeResourcesFit'
const postFilter = ['DynamicResources', 'DefaultPreemption'] as const
/** These plugins need no PreFilter or PreScore step. */
const withoutPreparation = new Set(['NodeUnschedulable', 'NodeName', 'TaintToleration', 'ImageLocality'])

/** All available plugins, both built-in and from the user. */
interface PluginCatalog {
  readonly gates: Gates
  readonly byName: ReadonlyMap<string, Plugin>
  /** The default `multiPoint` plugins, in upstream's order. */
  readonly defaults: readonly PluginEntry[]
}

function buildCatalog(userPlugins: readonly Plugin[], gates: Gates): PluginCatalog {
  const builtIn = defaultPlugins.filter(({ gate }) => gate === undefined || gates.has(gate))
  const byName = new Map([...builtIn, ...userPlugins].map(plugin => [plugin.name, plugin]))
  const names = ['SchedulingGates', 'PrioritySort', ...byName.keys(), 'DefaultPreemption', 'DefaultBinder']
  const defaults = names.map(name => ({ name, weight: byName.get(name)?.weight }))
  for (const plugin of optionalPlugins) byName.getOrInsert(plugin.name, plugin)
  return { gates, byName, defaults }
}

export interface ProfileDefaults {
  readonly schedulerName: string
  readonly percentage: number
  readonly gates: Gates
  /** The resources that extenders account for instead of the scheduler. */
  readonly ignored: readonly string[]
  /** The placeholders for the user's plugins. */
  readonly userPlugins: readonly Plugin[]
}

export function profileOf(
  fields: ConfigReader,
  { schedulerName, percentage, ignored, userPlugins, gates }: ProfileDefaults
): SchedulerProfile {
  const catalog = buildCatalog(userPlugins, gates)
  const { byName } = catalog
  const { plugins, preemption } = configurePlugins(catalog, fields.maps('pluginConfig'), ignored)
  const sets = fields.map('plugins')
  const multiPoint = mergePlugins(
    catalog,
    setOf(catalog, sets, 'multiPoint', () => true)
  )
  const pluginsAt = (point: string, implementsPoint: (name: string) => boolean): PluginEntry[] =>
    expandMultiPoint(multiPoint, setOf(catalog, sets, point, implementsPoint), implementsPoint)
  const filters = (name: string): boolean => byName.get(name)?.filter !== undefined
  const scores = (name: string): boolean => {
    const { score, scoreGate } = byName.get(name) ?? {}
    return score !== undefined && (scoreGate === undefined || gates.has(scoreGate))
  }
  const prepared = { filter: pluginsAt('preFilter', filters), score: pluginsAt('preScore', scores) }
  const active = { filter: pluginsAt('filter', filters), score: pluginsAt('score', scores) }
  const prepares = (name: string): boolean => !withoutPreparation.has(name) && byName.get(name)?.isElsewhere !== true
  for (const stage of ['filter', 'score'] as const) {
    const unprepared = active[stage].find(
      ({ name }) =>
        prepares(name) &&
        (stage === 'filter' || byName.get(name)?.scoreGate === undefined) &&
        !prepared[stage].some(other => other.name === name)
    )
    const point = stage === 'filter' ? 'preFilter' : 'preScore'
    if (unprepared !== undefined)
      sets.fault(point, `${unprepared.name} needs it for its ${stage}: disable it there, too`)
  }
  for (const [point, names] of Object.entries(requiredPlugins)) {
    const found = pluginsAt(point, name => (names as readonly string[]).includes(name))
    const required = names.filter(name => !byName.has(name) || active.filter.some(other => other.name === name))
    for (const name of required)
      if (!found.some(other => other.name === name)) sets.fault(point, `cannot do without ${name}`)
  }
  const postFilters = pluginsAt('postFilter', name => (postFilter as readonly string[]).includes(name)).map(
    ({ name }) => name
  )
  sets.end()
  const profilePercentage = fields.whole('percentageOfNodesToScore', percentage, { min: 0, max: 100 })
  fields.end()
  return {
    schedulerName,
    plugins: assemblePlugins(plugins, prepared.filter, active),
    preemption: postFilters.includes('DefaultPreemption') ? preemption : undefined,
    deallocates: postFilters.includes('DynamicResources'),
    percentageOfNodesToScore: profilePercentage
  }
}

/** Applies `pluginConfig`, and returns the configured plugins by name. */
function configurePlugins(
  { byName, gates }: PluginCatalog,
  configs: readonly ConfigReader[],
  ignored: readonly string[]
): { readonly plugins: ReadonlyMap<string, Plugin>; readonly preemption: PreemptionRules } {
  const plugins = new Map(byName)
  const seen = new Set<string>()
  let preemption = defaultPreemption
  for (const config of configs) {
    const name = config.text('name')
    const providedArgs = config.map('args')
    // As in upstream, the resources that extenders mark as ignored replace the `ignoredResources` argument.
    const args =
      name === fitPluginName && ignored.length > 0 ? providedArgs.with({ ignoredResources: ignored }) : providedArgs
    args.fixed('apiVersion', ['kubescheduler.config.k8s.io/v1'], 'must be kubescheduler.config.k8s.io/v1')
    args.fixed('kind', [`${name}Args`], `must be ${name}Args`)
    const plugin = plugins.get(name)
    if (seen.has(name)) config.fault('name', `${name} is configured already`)
    else if (name === 'DefaultPreemption') preemption = preemptionOf(args)
    else if (plugin?.configured !== undefined) plugins.set(name, plugin.configured(args, gates))
    else config.fault('name', plugin === undefined ? unknownPluginMessage(name) : `${name} takes no arguments`)
    seen.add(name)
    args.end()
    config.end()
  }
  const configureFit =
    ignored.length === 0 || seen.has(fitPluginName) ? undefined : plugins.get(fitPluginName)?.configured
  if (configureFit !== undefined)
    plugins.set(fitPluginName, configureFit(new ConfigReader({ ignoredResources: ignored }), gates))
  return { plugins, preemption }
}

function preemptionOf(args: ConfigReader): PreemptionRules {
  const candidatesPercentage = args.whole('minCandidateNodesPercentage', defaultPreemption.candidatesPercentage, {
    min: 0,
    max: 100
  })
  const candidatesMin = args.whole('minCandidateNodesAbsolute', defaultPreemption.candidatesMin, { min: 0 })
  if (candidatesPercentage + candidatesMin === 0)
    args.fault('minCandidateNodesPercentage', 'cannot be 0 if minCandidateNodesAbsolute is')
  return { candidatesPercentage, candidatesMin }
}

const unknownPluginMessage = (name: string): string => `there is no plugin ${JSON.stringify(name)}`

function setOf(
  { defaults, byName }: PluginCatalog,
  sets: ConfigReader,
  point: string,
  implementsPoint: (name: string) => boolean
): PluginSet {
  const set = sets.map(point)
  const known = new Set([...defaults.map(({ name }) => name), ...byName.keys()])
  const names = new Set<string>()
  const enabled = set.maps('enabled').map(entry => {
    const name = entry.text('name')
    const weight = entry.raw('weight') === undefined ? undefined : entry.whole('weight', 1, { min: 0 })
    if (!known.has(name)) entry.fault('name', unknownPluginMessage(name))
    else if (!implementsPoint(name)) entry.fault('name', `${name} does not implement ${point}`)
    else if (names.has(name)) entry.fault('name', `${name} is already listed`)
    names.add(name)
    entry.end()
    return { name, weight }
  })
  const disabled = set.maps('disabled').map(entry => {
    const name = entry.text('name')
    entry.raw('weight')
    entry.end()
    if (name !== '*' && !known.has(name)) entry.fault('name', unknownPluginMessage(name))
    return name
  })
  set.end()
  return { enabled: enabled.filter(({ name }) => implementsPoint(name)), disabled: new Set(disabled) }
}

/**
 * Returns the default plugins, followed by those that the user adds. A default plugin that the user lists again keeps
 * its position.
 */
function mergePlugins({ defaults }: PluginCatalog, { enabled, disabled }: PluginSet): PluginEntry[] {
  const retained = disabled.has('*') ? [] : defaults.filter(({ name }) => !disabled.has(name))
  const replaced = retained.map(entry => enabled.find(({ name }) => name === entry.name) ?? entry)
  return [...replaced, ...enabled.filter(entry => !replaced.includes(entry))]
}

/**
 * Combines the plugins of one extension point with the `multiPoint` plugins. Those in both sets come first, in the
 * user's order and with the point's settings.
 */
function expandMultiPoint(
  multiPoint: readonly PluginEntry[],
  { enabled, disabled }: PluginSet,
  implementsPoint: (name: string) => boolean
): PluginEntry[] {
  const inherited = disabled.has('*')
    ? []
    : multiPoint.filter(({ name }) => implementsPoint(name) && !disabled.has(name))
  const isIn = (entries: readonly PluginEntry[], { name }: PluginEntry): boolean =>
    entries.some(other => other.name === name)
  return [
    ...enabled.filter(entry => isIn(inherited, entry)),
    ...inherited.filter(entry => !isIn(enabled, entry)),
    ...enabled.filter(entry => !isIn(inherited, entry))
  ]
}

/** Returns a single list of plugins in filter order. Each has only the steps that this profile enables for it. */
function assemblePlugins(
  plugins: ReadonlyMap<string, Plugin>,
  prepared: readonly PluginEntry[],
  active: { readonly filter: readonly PluginEntry[]; readonly score: readonly PluginEntry[] }
): Plugin[] {
  const names = new Set([...active.filter, ...prepared, ...active.score].map(({ name }) => name))
  return [...names].flatMap(name => {
    const plugin = plugins.get(name)
    if (plugin === undefined) return []
    const { filter, score: _score, weight: _weight, ...rest } = plugin
    const scored = active.score.find(other => other.name === name)
    const isIn = (entries: readonly PluginEntry[]): boolean => entries.some(other => other.name === name)
    const profileFilter =
      filter === undefined || !isIn([...active.filter, ...prepared])
        ? undefined
        : isIn(active.filter)
          ? filter
          : preFilterOnly(filter)
    return {
      ...rest,
      ...(profileFilter === undefined ? {} : { filter: profileFilter }),
      ...(scored === undefined || plugin.score === undefined ? {} : { score: plugin.score, weight: scored.weight || 1 })
    }
  })
}

/** Keeps a plugin's PreFilter step but drops its per-node filter. */
const preFilterOnly =
  (filter: NonNullable<Plugin['filter']>): NonNullable<Plugin['filter']> =>
  (pod, cluster): FilterStart | undefined => {
    const started = filter(pod, cluster)
    if (started === undefined) return undefined
    const { filter: _filter, ...rest } = started
    return rest
  }
