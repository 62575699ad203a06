// Parses an experiment's `cluster` field, and rejects the options that are not permitted or not supported where the
// experiment runs.

import { parseVersion } from '../../../kubernetes/feature-gates/index.js'
import { type ConfigReader, isMap } from '../../../kubernetes/object/index.js'
import {
  defaultClusterConfig,
  leaderElectionError,
  nodesError,
  readPools,
  storeTimingError
} from '../../../kubernetes/topology/index.js'
import {
  type ClusterOption,
  type ClusterOptionName,
  clusterOptions,
  durationRangesMs,
  type Range
} from './cluster-options.js'
import { type Experiment, type ExperimentClusterConfig, ExperimentError, formatProblemAt } from './experiment.js'
import { findServerFields } from './server-fields.js'
import { readDuration } from './value-parsers.js'

const isText = (value: unknown): boolean => typeof value === 'string'
const plainTypes = {
  flag: [(value: unknown) => typeof value === 'boolean', 'true or false'],
  number: [Number.isFinite, 'a number'],
  text: [isText, 'a string'],
  list: [Array.isArray, 'a list'],
  paths: [(value: unknown) => [value].flat().every(isText), 'a path or a list of paths'],
  map: [isMap, 'a map']
} as const

export function readCluster(fields: ConfigReader): ExperimentClusterConfig {
  const specified = Object.entries(clusterOptions).filter(([name]) => fields.has(name))
  const config: ExperimentClusterConfig = Object.fromEntries([
    ...specified.map(([name, option]) => [name, readValue(fields, name, option)]),
    ...readDurationOptions(fields)
  ])
  if (config.zones?.every(zone => isText(zone) && /^[a-z0-9]([\w.-]{0,61}[a-z0-9])?$/i.test(zone)) === false)
    fields.fault('zones', 'must be names of letters and digits')
  checkPools(fields, config)
  if (Number(config.stores) % 2 === 0) fields.fault('stores', 'must be an odd number')
  // An invalid name of a timing has been reported above, and has no values.
  const timingError = storeTimingError({ ...config, timing: config.timing || 'kubernetes' })
  if (timingError !== undefined)
    fields.fault(findWrittenName(fields, 'electionTimeout', 'heartbeatInterval'), timingError)
  const electionError = leaderElectionError(config)
  if (electionError !== undefined)
    fields.fault(findWrittenName(fields, 'leaderElectLeaseDuration', 'leaderElectRenewDeadline'), electionError)
  fields.end('is not an option of startCluster: see docs/reference/start-cluster.md')
  return config
}

/** The pools that change an export are checked once its nodes are known, and the runtime's limits by the host. */
function checkPools(fields: ConfigReader, config: ExperimentClusterConfig): void {
  if (config.pools === undefined) return
  if (fields.has('nodes')) fields.fault('nodes', 'is short for one pool: remove it, and give each pool its nodes')
  if (fields.faults.length > 0 || fields.names.includes('from')) return
  const error = nodesError({ ...defaultClusterConfig, runtime: 'simulated', ...config })
  if (error !== undefined) fields.fault('pools', error)
}

/** Reads the durations that are written with a unit, and returns them under the names of their options. */
function readDurationOptions(fields: ConfigReader): [option: string, ms: number][] {
  const entries: [string, number][] = []
  for (const [name, { min, max }] of Object.entries(durationRangesMs)) {
    const ms = readDuration(fields, name, min, max)
    if (ms === undefined) continue
    if (fields.has(`${name}Ms`)) fields.fault(name, `is the same as ${name}Ms: remove one`)
    if (!Number.isInteger(ms)) fields.fault(name, 'must be a whole number of milliseconds')
    entries.push([`${name}Ms`, ms])
  }
  return entries
}

/** Returns the first of two durations that the experiment sets, under the name that it uses. */
function findWrittenName(fields: ConfigReader, first: string, second: string): string {
  return [first, `${first}Ms`, second].find(name => fields.has(name)) ?? `${second}Ms`
}

function readValue(fields: ConfigReader, name: string, { type }: ClusterOption): unknown {
  if (typeof type === 'object') return 'min' in type ? readNumber(fields, name, type) : fields.text(name, type)
  if (type === 'pools') return readPools(fields.map(name))
  const value = fields.raw(name)
  if (type !== 'version')
    return plainTypes[type][0](value) ? value : fields.fault(name, `must be ${plainTypes[type][1]}`)
  try {
    return parseVersion(value) // YAML reads an unquoted 1.36 as a number.
  } catch (error) {
    return fields.fault(name, (error as Error).message)
  }
}

function readNumber(fields: ConfigReader, name: string, range: Range): unknown {
  if (!range.isFractional) return fields.whole(name, range.min, range)
  const value = fields.raw(name)
  if (typeof value === 'number' && value >= range.min && value <= range.max) return value
  return fields.fault(name, `must be a number from ${range.min} to ${range.max}`)
}

/**
 * Throws an `ExperimentError` that lists the options that give access outside the cluster, each followed by `advice`.
 */
export function rejectHostAccess(experiment: Experiment, advice: string): void {
  const problems = findProblems(experiment, (option, value) => {
    const access = hostAccessOf(option, value)
    return access && `${access}: ${advice}`
  })
  rejectProblems(problems)
}

/** Throws an ExperimentError that lists the options of the cluster and the probes that the simulator would ignore. */
export function rejectUnsimulatedOptions(experiment: Experiment, where: 'command' | 'study' | 'browser'): void {
  const advice = `remove it, or ${where === 'study' ? 'add --threads' : 'use `kabuki chaos run` without --sim'}`
  const ofCluster = findProblems(experiment, (option, value) => {
    const { simulator } = option
    if (simulator === undefined || hostAccessOf(option, value) !== undefined)
      return `the simulator does not support it: ${advice}`
    if (typeof simulator === 'object' && simulator.only !== value)
      return `the simulator supports only ${simulator.only}: ${advice}`
    return simulator === 'validated' && where === 'browser'
      ? 'a browser does not support it: use `kabuki chaos run --sim`'
      : undefined
  })
  const ofProbes = findServerFields(experiment, advice).map(({ path, problem }) =>
    formatProblemAt(experiment, path, problem)
  )
  rejectProblems([...ofCluster, ...ofProbes])
}

function hostAccessOf({ hostAccess }: ClusterOption, value: unknown): string | undefined {
  if (value === false || (Array.isArray(value) && value.length === 0)) return undefined
  return typeof hostAccess === 'function' ? hostAccess(value) : hostAccess
}

type FindProblem = (option: ClusterOption, value: unknown) => string | undefined

function findProblems(experiment: Experiment, findProblem: FindProblem): string[] {
  return Object.entries(experiment.cluster ?? {}).flatMap(([name, value]) => {
    const problem = findProblem(clusterOptions[name as ClusterOptionName], value)
    return problem === undefined ? [] : [formatProblemAt(experiment, `cluster.${name}`, problem)]
  })
}

function rejectProblems(problems: readonly string[]): void {
  if (problems.length > 0) throw new ExperimentError(problems.join('\n'))
}
