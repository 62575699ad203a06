// Parses an experiment's `cluster` field, and rejects the options that are not permitted or not supported where the experiment runs.

import { parseVersion } from '../../kubernetes/gates/index.js'
import { type Fields, isMap } from '../../kubernetes/object/index.js'
import { type ClusterOption, type ClusterOptionName, clusterOptions } from './cluster-options.js'
import { type Experiment, ExperimentError, problemAt, type Shape } from './experiment.js'
import { durationOf } from './values.js'

const isText = (value: unknown): boolean => typeof value === 'string'
const plainTypes = {
  flag: [(value: unknown) => typeof value === 'boolean', 'true or false'],
  number: [Number.isFinite, 'a number'],
  text: [isText, 'a string'],
  list: [Array.isArray, 'a list'],
  paths: [(value: unknown) => [value].flat().every(isText), 'a path or a list of paths'],
  map: [isMap, 'a map']
} as const

export function readCluster(fields: Fields): Shape {
  const given = Object.entries(clusterOptions).filter(([name]) => fields.has(name))
  const shape: Shape = Object.fromEntries(given.map(([name, option]) => [name, readValue(fields, name, option)]))
  if (shape.zones?.every(zone => isText(zone) && /^[a-z0-9]([\w.-]{0,61}[a-z0-9])?$/i.test(zone)) === false)
    fields.fault('zones', 'must be names of letters and digits')
  if (Number(shape.stores) % 2 === 0) fields.fault('stores', 'must be an odd number')
  const nodeGraceMs = durationOf(fields, 'nodeGrace', clusterOptions.nodeGraceMs.type.min)
  if (nodeGraceMs !== undefined && shape.nodeGraceMs !== undefined) fields.fault('nodeGrace', 'is the same as nodeGraceMs: remove one')
  fields.end('is not an option of startCluster: see docs/reference/start-cluster.md')
  return { ...shape, ...(nodeGraceMs !== undefined && { nodeGraceMs }) }
}

function readValue(fields: Fields, name: string, { type }: ClusterOption): unknown {
  if (typeof type === 'object') return 'min' in type ? fields.whole(name, type.min, type) : fields.text(name, type)
  const value = fields.raw(name)
  if (type !== 'version') return plainTypes[type][0](value) ? value : fields.fault(name, `must be ${plainTypes[type][1]}`)
  try {
    return parseVersion(value) // YAML reads an unquoted 1.36 as a number.
  } catch (error) {
    return fields.fault(name, (error as Error).message)
  }
}

/** Throws an `ExperimentError` that lists the options that give access outside the cluster, each followed by `advice`. */
export function refuseHostAccess(experiment: Experiment, advice: string): void {
  refuseOptions(experiment, (option, value) => {
    const access = hostAccessOf(option, value)
    return access && `${access}: ${advice}`
  })
}

/** Throws an ExperimentError that lists the options that the simulator would ignore. */
export function refuseUnsimulated(experiment: Experiment, where: 'command' | 'browser'): void {
  refuseOptions(experiment, (option, value) => {
    const { simulator } = option
    const advice = 'remove it, or use `kabuki chaos run` without --sim'
    if (simulator === undefined || hostAccessOf(option, value) !== undefined) return `the simulator does not support it: ${advice}`
    if (typeof simulator === 'object' && simulator.only !== value) return `the simulator supports only ${simulator.only}: ${advice}`
    return simulator === 'validated' && where === 'browser' ? 'a browser does not support it: use `kabuki chaos run --sim`' : undefined
  })
}

function hostAccessOf({ hostAccess }: ClusterOption, value: unknown): string | undefined {
  if (value === false || (Array.isArray(value) && value.length === 0)) return undefined
  return typeof hostAccess === 'function' ? hostAccess(value) : hostAccess
}

function refuseOptions(experiment: Experiment, whyNot: (option: ClusterOption, value: unknown) => string | undefined): void {
  const problems = Object.entries(experiment.cluster ?? {}).flatMap(([name, value]) => {
    const why = whyNot(clusterOptions[name as ClusterOptionName], value)
    return why === undefined ? [] : [problemAt(experiment, `cluster.${name}`, why)]
  })
  if (problems.length > 0) throw new ExperimentError(problems.join('\n'))
}
