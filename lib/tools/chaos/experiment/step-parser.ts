// Parses the steps and manifests of an experiment.

import { FaultError, formatFault, readFault } from '../../../faults/index.js'
import { ConfigReader, isMap } from '../../../kubernetes/object/index.js'
import { nodesMax } from '../../../kubernetes/topology/index.js'
import { firstNames, formatCount, formatDuration } from '../../../runtime/std/index.js'
import { formatStoreOperation } from '../../../store/operations/index.js'
import {
  ObjectLimit,
  type Manifest as ParsedManifest,
  parseManifests,
  requireName,
  requireObjects,
  TooManyObjectsError,
  toManifests,
  withoutServerFields
} from '../../manifests/index.js'
import { ExperimentRunError } from './cluster-interface.js'
import {
  type ExperimentCondition,
  formatObjectSelection,
  type ObjectSelection,
  readCondition,
  readObjectName,
  readSelection
} from './expected-condition.js'
import {
  type ActionStep,
  type Counted,
  depthMax,
  type ExperimentStep,
  type GroupStep,
  type Manifest,
  objectsMax,
  placeholderNode,
  type StepAction,
  stepsMax,
  type TargetCommand,
  withinMsDefault
} from './experiment.js'
import { readCounted, readMeasure } from './measure-parser.js'
import { readStoreOperation } from './store-step-parser.js'
import { readDuration, readMapList, readRequiredText } from './value-parsers.js'

interface LoadOptions {
  /** A loader can stop reading when this limit is passed. */
  readonly limit: ObjectLimit
  /** The version for which a chart is rendered. */
  readonly kubernetesVersion: string | undefined
}

/**
 * Returns the text or the manifests of a path in the experiment. Throws an error with the reason if it cannot be read.
 */
export type FileLoader = (file: string, options: LoadOptions) => string | readonly ParsedManifest[]

const verbs = [
  'fault',
  'wait',
  'expect',
  'count',
  'clock',
  'apply',
  'patch',
  'delete',
  'drain',
  'uncordon',
  'addNodes',
  'removeNode',
  'store',
  'why',
  'run',
  'together',
  'each',
  'steps'
] as const
type Verb = (typeof verbs)[number]
type ActionVerb = Exclude<Verb, GroupStep['verb']>

/** Where a step is in the file. */
interface Nesting {
  readonly depth: number
  readonly isRepeated: boolean
}

const outermost: Nesting = { depth: 1, isRepeated: false }
const placeholderPattern = /\$node\b/g

export class StepReader {
  readonly #load: FileLoader
  /** The names of the experiment's own fields. */
  readonly #sections: readonly string[]
  readonly #kubernetesVersion: string | undefined
  readonly #limit = new ObjectLimit(objectsMax, `an experiment can apply at most ${objectsMax} objects`)
  /** A repeated step is read again for each node, and must not load its files during the run. */
  readonly #files = new Map<string, ReturnType<FileLoader>>()
  #stepCount = 0
  #hasTooManyObjects = false

  constructor(load: FileLoader, sections: readonly string[], kubernetesVersion: string | undefined) {
    this.#kubernetesVersion = kubernetesVersion
    this.#sections = sections
    this.#load = load
  }

  steps(fields: ConfigReader, key: string, nesting = outermost): ExperimentStep[] {
    const errorsBefore = fields.faults.length
    const list = readMapList(fields, key, stepsMax)
    if (list.length === 0 && fields.faults.length === errorsBefore) fields.fault(key, 'needs at least one step')
    if (nesting.depth > depthMax) fields.fault(key, `steps can be nested at most ${depthMax} deep`)
    return nesting.depth > depthMax ? [] : list.flatMap(step => this.#readStep(step, nesting) ?? [])
  }

  #readStep(fields: ConfigReader, nesting: Nesting): ExperimentStep | undefined {
    if (++this.#stepCount === stepsMax + 1) fields.fault('', `an experiment can have at most ${stepsMax} steps`)
    if (this.#stepCount > stepsMax) return undefined
    const [verb, other] = verbs.filter(name => fields.names.includes(name) && fields.has(name))
    if (verb === undefined || (other !== undefined && verb !== 'each')) {
      const found = fields.names.length === 0 ? 'is empty' : `has ${fields.names.join(', ')}`
      fields.fault('', `${found}; a step needs exactly one of ${verbs.join(', ')}`)
      return undefined
    }
    if (nesting.isRepeated && fields.names.includes('measure'))
      fields.fault('measure', 'would have a value for each node: measure the whole `each`, or a later step')
    if (verb === 'together' || verb === 'each' || verb === 'steps') return this.#readGroup(fields, verb, nesting)
    return nesting.isRepeated ? this.#readRepeatedStep(fields, verb) : this.#readSingleStep(fields, verb)
  }

  #readGroup(fields: ConfigReader, verb: GroupStep['verb'], { depth, isRepeated }: Nesting): GroupStep {
    if (verb === 'each' && isRepeated) fields.fault(verb, 'cannot be inside another `each`')
    const name = fields.text('name')
    const kind = verb === 'each' ? { verb, ...readRepetition(fields.map(verb)) } : { verb }
    const inner = { depth: depth + 1, isRepeated: isRepeated || verb === 'each' }
    const steps = this.steps(fields, verb === 'together' ? verb : 'steps', inner)
    const measure = readMeasure(fields, false)
    fields.endWithChoices()
    return { path: fields.path, name, ...kind, steps, ...(measure && { measure }) }
  }

  #readSingleStep(fields: ConfigReader, verb: ActionVerb): ActionStep | undefined {
    const name = fields.text('name')
    const action = this.#readAction(fields, verb)
    const measure = readMeasure(fields, verb === 'count')
    fields.endWithChoices()
    return action && { path: fields.path, name: name || formatAction(action), ...action, ...(measure && { measure }) }
  }

  #readRepeatedStep(fields: ConfigReader, verb: ActionVerb): ActionStep | undefined {
    const text = JSON.stringify(Object.fromEntries(fields.names.map(name => [name, fields.raw(name) ?? null])))
    const fieldsFor = (node: string, errors: string[]): ConfigReader =>
      new ConfigReader(JSON.parse(text.replace(placeholderPattern, node)), fields.path, errors)
    const step = this.#readSingleStep(fieldsFor(placeholderNode, fields.faults), verb)
    if (step === undefined || text.match(placeholderPattern) === null) return step
    const forNode = (node: string): ActionStep => {
      const errors: string[] = []
      const reader = new StepReader(file => this.#files.get(file) ?? '', this.#sections, this.#kubernetesVersion)
      const nodeStep = reader.#readSingleStep(fieldsFor(node, errors), verb)
      if (nodeStep !== undefined && errors.length === 0) return nodeStep
      throw new ExperimentRunError(`it is invalid for the node ${node}: ${errors.join('; ')}`, fields.path)
    }
    return { ...step, forNode }
  }

  #readAction(fields: ConfigReader, verb: ActionVerb): StepAction | undefined {
    const within = (): number => readDuration(fields, 'within') ?? withinMsDefault
    const retriedFor = (): number => readDuration(fields, 'within') ?? 0
    switch (verb) {
      case 'fault':
        return readFaultAction(fields, this.#sections.includes('workload'))
      case 'wait':
        if (isMap(fields.raw(verb)) && fields.map(verb).names.some(name => awaitedSections.has(name)))
          return readTrafficWait(fields.map(verb), this.#sections, within())
        if (isMap(fields.raw(verb)) && fields.map(verb).names.includes('settled'))
          return readSettlingWait(fields.map(verb), readDuration(fields, 'within'))
        if (isMap(fields.raw(verb)) && fields.map(verb).has('watchers'))
          return readWatchersWait(fields.map(verb), within())
        if (isMap(fields.raw(verb))) return { verb, condition: readConditionAt(fields, verb), withinMs: within() }
        return { verb: 'sleep', forMs: readDuration(fields, verb) ?? 0, jitterMs: readDuration(fields, 'jitter') ?? 0 }
      case 'expect':
        return { verb, condition: readConditionAt(fields, verb), forMs: readDuration(fields, 'for') ?? 0 }
      case 'count':
        return { verb, counted: readCounted(fields.map(verb)) }
      case 'clock':
        return { verb, byMs: readDuration(fields, verb, 1) ?? 0 }
      case 'apply':
        return { verb, manifests: this.manifests(fields, verb), withinMs: retriedFor() }
      case 'patch': {
        const patch = fields.raw('with')
        if (!isMap(patch)) fields.fault('with', 'must be the fields to change, such as { spec: { replicas: 3 } }')
        return { verb, object: readSingleObjectName(fields, verb), patch: patch as object, withinMs: retriedFor() }
      }
      case 'delete':
        return {
          verb,
          object: fields.text('selector') === '' ? readSingleObjectName(fields, verb) : readCollection(fields, verb),
          withinMs: retriedFor()
        }
      case 'drain':
        return {
          verb,
          node: readNodeName(fields, verb),
          withinMs: within(),
          continues: fields.flag('continueOnFailure', false),
          workloads: readWorkloadNames(fields, 'workloads')
        }
      case 'uncordon':
        return { verb, node: readNodeName(fields, verb) }
      case 'addNodes':
        return readNewNodes(fields.map(verb), within())
      case 'removeNode':
        return { verb, node: readNodeName(fields, verb), withinMs: within() }
      case 'store': {
        const operation = readStoreOperation(fields)
        const withinMs = within()
        return operation && { verb, operation, withinMs }
      }
      case 'why':
        return {
          verb,
          target: readNonEmptyText(fields, verb),
          namespace: fields.text('namespace') || 'default',
          contains: typeof fields.raw('contains') === 'string' ? [fields.text('contains')] : fields.texts('contains')
        }
      case 'run':
        return {
          verb,
          command: readNonEmptyText(fields, verb),
          exitCode: fields.whole('exitCode', 0, { min: 0, max: 255 }),
          withinMs: within()
        }
    }
  }

  /** Reads a field that holds a file name, an inline object, or a list of these. */
  manifests(fields: ConfigReader, key: string): Manifest[] {
    const raw = fields.raw(key) ?? []
    const entries = Array.isArray(raw)
      ? raw.map((entry, index) => [`${key}[${index}]`, entry] as const)
      : [[key, raw] as const]
    return entries.flatMap(([name, entry]) => {
      if (this.#hasTooManyObjects) return []
      try {
        const objects =
          typeof entry === 'string'
            ? this.#loadObjects(entry)
            : requireObjects(toManifests(entry, { file: '' }), 'this list')
        this.#limit.add(objects)
        return objects.map(manifest => ({ ...withoutServerFields(requireName(manifest)), path: fields.at(name) }))
      } catch (error) {
        this.#hasTooManyObjects = error instanceof TooManyObjectsError
        fields.fault(name, (error as Error).message)
        return []
      }
    })
  }

  #loadObjects(file: string): readonly ParsedManifest[] {
    const limit = this.#limit.remainder()
    const loaded = this.#load(file, { limit, kubernetesVersion: this.#kubernetesVersion })
    this.#files.set(file, loaded)
    return requireObjects(typeof loaded === 'string' ? parseManifests(loaded, file, limit) : loaded, file)
  }
}

function readRepetition(fields: ConfigReader): { readonly pool: string; readonly atOnce: number } {
  const pool = readRequiredText(fields, 'pool', 'the name of a pool')
  const atOnce = fields.whole('atOnce', 1, { min: 1 })
  fields.endWithChoices()
  return { pool, atOnce }
}

function readNewNodes(fields: ConfigReader, withinMs: number): StepAction {
  const pool = fields.text('pool')
  const zone = fields.text('zone') || undefined
  const like = readNodeName(fields, 'like')
  if ((pool === '') === (like === '')) fields.fault('', 'needs either `pool` or `like`, as in { pool: worker }')
  if (like !== '' && zone !== undefined) fields.fault('zone', 'cannot be combined with `like`, which gives the zone')
  const count = fields.whole('count', 1, { min: 1, max: nodesMax.simulated })
  const bootTimeMs = readDuration(fields, 'bootTime')
  fields.endWithChoices()
  return { verb: 'addNodes', place: like === '' ? { pool, zone } : { like }, count, bootTimeMs, withinMs }
}

/** What a step can wait for besides time and conditions, and the field of the experiment that it needs. */
const awaitedSections = new Map(
  Object.entries({ writes: 'workload', failover: 'workload', calls: 'probes', failedCalls: 'probes' })
)

function readTrafficWait(fields: ConfigReader, sections: readonly string[], withinMs: number): StepAction {
  const [name, section] = awaitedSections.entries().find(([key]) => fields.names.includes(key)) as [string, string]
  if (!sections.includes(section)) fields.fault(name, `needs the field \`${section}\`, and this experiment has none`)
  if (name === 'failover' ? fields.raw(name) !== true : !fields.has(name))
    fields.fault(name, name === 'failover' ? 'must be true' : 'has no value')
  fields.endWithChoices()
  if (name === 'failover') return { verb: 'awaitFailover', withinMs }
  const verb = name === 'writes' ? 'awaitWrites' : name === 'calls' ? 'awaitCalls' : 'awaitFailedCalls'
  return { verb, count: fields.whole(name, 1, { min: 1 }), withinMs }
}

function readSettlingWait(fields: ConfigReader, withinMs: number | undefined): StepAction {
  if (fields.raw('settled') !== true) fields.fault('settled', 'must be true')
  fields.endWithChoices()
  return { verb: 'awaitSettling', withinMs }
}

function readWatchersWait(fields: ConfigReader, withinMs: number): StepAction {
  const object = readSingleObjectName(fields, 'watchers')
  fields.endWithChoices()
  return { verb: 'awaitWatchers', object, withinMs }
}

/** These stand for a command's result while the rest of the fault is validated. */
const targetPlaceholders = { pod: 'pod/POD', node: 'NODE' }

function readTargetCommand(fields: ConfigReader, index: number, hasWorkload: boolean): TargetCommand {
  for (const hits of ['node', 'pod'] as const) {
    if (!fields.has(`${hits}Of`)) continue
    const selection = { ...readSelection(fields, `${hits}Of`), index: fields.whole('index', 0, { min: 0 }) }
    const isService =
      /^(svc|services?)$/.test(selection.resource) && selection.name !== undefined && selection.selector === ''
    if (!isService && !/^po(ds?)?$/.test(selection.resource))
      fields.fault(`${hits}Of`, 'must be pod/NAME, service/NAME, or pods with a `selector`')
    fields.endWithChoices()
    return {
      path: selection.path,
      index,
      hits,
      command: '',
      selection: { ...selection, resource: isService ? 'services' : 'pods' }
    }
  }
  const [hasPod, hasNode] = [fields.has('podFrom'), fields.has('nodeFrom')]
  if (hasPod === hasNode) fields.fault('', 'must be a name, or have exactly one of podFrom, nodeFrom, podOf and nodeOf')
  else if (!hasWorkload)
    fields.fault('', 'its command runs in a client pod of a `workload`, and this experiment has none')
  fields.endWithChoices()
  const hits = hasPod ? 'pod' : 'node'
  const command = hasPod || hasNode ? readRequiredText(fields, `${hits}From`, 'a shell command that prints a pod') : ''
  return { path: fields.at(`${hits}From`), index, hits, command }
}

function readFaultAction(fields: ConfigReader, hasWorkload: boolean): StepAction | undefined {
  const raw = fields.raw('fault')
  const ignoresMisses = fields.flag('ignoreMisses', false)
  const targets: unknown[] = isMap(raw) && Array.isArray(raw.targets) ? [...raw.targets] : []
  const targetCommands = targets.flatMap((target, index) =>
    isMap(target)
      ? [
          readTargetCommand(
            new ConfigReader(target, fields.at(`fault.targets[${index}]`), fields.faults),
            index,
            hasWorkload
          )
        ]
      : []
  )
  for (const { index, hits } of targetCommands) targets[index] = targetPlaceholders[hits]
  try {
    const fault = readFault(targetCommands.length === 0 ? raw : { ...(raw as object), targets })
    if (fault.power === true && targetCommands[0]?.hits === 'pod')
      fields.fault('fault.targets[0]', 'a pod has no power of its own: use nodeFrom or nodeOf')
    return { verb: 'fault', fault, targetCommands, ...(ignoresMisses && { ignoresMisses }) }
  } catch (error) {
    if (!(error instanceof FaultError)) throw error
    fields.fault(pathInFault(error), error.message)
    return undefined
  }
}

export const pathInFault = ({ path }: FaultError): string =>
  `fault${path.map(key => (typeof key === 'number' ? `[${key}]` : `.${key}`)).join('')}`

function readConditionAt(fields: ConfigReader, key: string): ExperimentCondition {
  const conditionFields = fields.map(key)
  const condition = readCondition(conditionFields)
  conditionFields.endWithChoices()
  return condition
}

function readSingleObjectName(fields: ConfigReader, key: string): ObjectSelection {
  const object = readObjectName(fields, key)
  if (object.resource !== '' && object.name === undefined)
    fields.fault(key, 'must name one object, such as deployment/web')
  return object
}

function readCollection(fields: ConfigReader, key: string): ObjectSelection {
  const selection = readSelection(fields, key)
  if (selection.name !== undefined) fields.fault('selector', 'cannot be combined with the name of an object')
  return selection
}

function readWorkloadNames(fields: ConfigReader, key: string): readonly string[] {
  const names = fields.texts(key)
  if (!names.every(name => /^[a-z]+\/[^\s/]+$/.test(name)))
    fields.fault(key, 'must be names such as deployment/web or statefulset/db.shop')
  return names
}

function readNonEmptyText(fields: ConfigReader, key: string): string {
  if (fields.raw(key) === '') fields.fault(key, 'is empty')
  return fields.text(key)
}

const readNodeName = (fields: ConfigReader, key: string): string =>
  readNonEmptyText(fields, key).replace(/^nodes?\//, '')

function formatCounted(counted: Counted): string {
  if (counted.type === 'writes') return `the writes of ${formatObjectSelection(counted.selection)}`
  if (counted.type === 'flood') return `the requests of ${counted.id}: ${counted.of}`
  if (counted.type === 'leaderChanges') return `the new leaders of ${counted.role}`
  if (counted.type === 'longestOutage') return `the longest outage of ${counted.probe}`
  return counted.type === 'objects'
    ? counted.condition.text.replace(/ exists$/, '')
    : `the failed calls of ${counted.probe}`
}

function formatPlace(place: Extract<StepAction, { verb: 'addNodes' }>['place']): string {
  if ('like' in place) return `like ${place.like}`
  return place.zone === undefined ? `to ${place.pool}` : `to ${place.pool} in ${place.zone}`
}

const appliedNamesMax = 2
const formatManifest = ({ object }: Manifest): string => `${object.kind.toLowerCase()}/${object.metadata.name}`

function formatAction(action: StepAction): string {
  switch (action.verb) {
    case 'fault':
      return formatFault(action.fault)
    case 'awaitWrites':
      return `wait for ${formatCount(action.count, 'acknowledged write')}`
    case 'awaitCalls':
      return `wait for ${formatCount(action.count, 'successful call')} in a row`
    case 'awaitFailedCalls':
      return `wait for ${formatCount(action.count, 'failed call')}`
    case 'awaitWatchers':
      return `wait until every watcher has ${formatObjectSelection(action.object)}`
    case 'count':
      return `count ${formatCounted(action.counted)}`
    case 'awaitSettling':
      return 'wait until the cluster has settled'
    case 'awaitFailover':
      return 'wait for a failover'
    case 'sleep':
      return `wait ${formatDuration(action.forMs)}${action.jitterMs > 0 ? ` to ${formatDuration(action.forMs + action.jitterMs)}` : ''}`
    case 'wait':
      return `wait for ${action.condition.text}`
    case 'expect':
      return `expect ${action.condition.text}${action.forMs > 0 ? ` for ${formatDuration(action.forMs)}` : ''}`
    case 'clock':
      return `move the clock by ${formatDuration(action.byMs)}`
    case 'apply':
      return `apply ${firstNames(action.manifests.map(formatManifest), appliedNamesMax)}`
    case 'patch':
    case 'delete':
      return `${action.verb} ${formatObjectSelection(action.object)}`
    case 'drain':
    case 'uncordon':
      return `${action.verb} ${action.node}`
    case 'addNodes':
      return `add ${formatCount(action.count, 'node')} ${formatPlace(action.place)}`
    case 'removeNode':
      return `remove ${action.node}`
    case 'store':
      return formatStoreOperation(action.operation)
    case 'why':
      return `kabuki why ${action.target}${action.namespace === 'default' ? '' : ` -n ${action.namespace}`}`
    case 'run':
      return `run ${action.command.trim().replace(/\n[\s\S]*/, ' …')}`
  }
}
