// Parses the steps and manifests of an experiment.

import { FaultError, formatFault, readFault } from '../../faults/index.js'
import { type ApiObject, type Fields, isMap } from '../../kubernetes/object/index.js'
import { isManifest, objectsIn, readDocuments } from '../../kubernetes/yaml/index.js'
import { formatDuration } from '../../runtime/std/index.js'
import { type Condition, formatName, type ObjectName, readCondition, readName } from './condition.js'
import { type Action, depthMax, type Manifest, objectsMax, type Step, stepsMax, withinMsDefault } from './experiment.js'
import { durationOf, listOf } from './values.js'

/** Returns the text of a file that the experiment refers to. Throws an error with the reason if it cannot be read. */
export type Load = (file: string) => string

const verbs = ['fault', 'wait', 'expect', 'clock', 'apply', 'patch', 'delete', 'drain', 'run', 'together', 'steps'] as const
type Verb = (typeof verbs)[number]

export class StepReader {
  readonly #load: Load
  #steps = 0
  #objects = 0

  constructor(load: Load) {
    this.#load = load
  }

  steps(fields: Fields, key: string, depth = 1): Step[] {
    const faults = fields.faults.length
    const list = listOf(fields, key, stepsMax)
    if (list.length === 0 && fields.faults.length === faults) fields.fault(key, 'needs at least one step')
    if (depth > depthMax) fields.fault(key, `steps can be nested at most ${depthMax} deep`)
    return depth > depthMax ? [] : list.flatMap(step => this.#step(step, depth) ?? [])
  }

  #step(fields: Fields, depth: number): Step | undefined {
    if (++this.#steps === stepsMax + 1) fields.fault('', `an experiment can have at most ${stepsMax} steps`)
    if (this.#steps > stepsMax) return undefined
    const [verb, other] = verbs.filter(name => fields.names.includes(name) && fields.has(name))
    if (verb === undefined || other !== undefined) {
      const found = fields.names.length === 0 ? 'is empty' : `has ${fields.names.join(', ')}`
      fields.fault('', `${found}; a step needs exactly one of ${verbs.join(', ')}`)
      return undefined
    }
    const written = { path: fields.path, name: fields.text('name') }
    const read = verb === 'together' || verb === 'steps' ? { verb, steps: this.steps(fields, verb, depth + 1) } : this.#action(fields, verb)
    fields.endWithChoices()
    return read && { ...written, ...read, name: written.name || ('steps' in read ? '' : formatAction(read)) }
  }

  #action(fields: Fields, verb: Exclude<Verb, 'together' | 'steps'>): Action | undefined {
    const within = (): number => durationOf(fields, 'within') ?? withinMsDefault
    switch (verb) {
      case 'fault':
        return faultIn(fields)
      case 'wait':
        if (isMap(fields.raw(verb))) return { verb, condition: conditionIn(fields, verb), withinMs: within() }
        return { verb: 'sleep', forMs: durationOf(fields, verb) ?? 0 }
      case 'expect':
        return { verb, condition: conditionIn(fields, verb), forMs: durationOf(fields, 'for') ?? 0 }
      case 'clock':
        return { verb, byMs: durationOf(fields, verb, 1) ?? 0 }
      case 'apply':
        return { verb, manifests: this.manifests(fields, verb) }
      case 'patch': {
        const patch = fields.raw('with')
        if (!isMap(patch)) fields.fault('with', 'must be the fields to change, such as { spec: { replicas: 3 } }')
        return { verb, object: objectIn(fields, verb), patch: patch as object }
      }
      case 'delete':
        return { verb, object: objectIn(fields, verb) }
      case 'drain':
        return { verb, node: filledText(fields, verb).replace(/^nodes?\//, ''), withinMs: within() }
      case 'run':
        return { verb, command: filledText(fields, verb), exitCode: fields.whole('exitCode', 0, { min: 0, max: 255 }), withinMs: within() }
    }
  }

  /** Reads a field that holds a file name, an inline object, or a list of these. */
  manifests(fields: Fields, key: string): Manifest[] {
    const given = fields.raw(key) ?? []
    const entries = Array.isArray(given) ? given.map((entry, at) => [`${key}[${at}]`, entry] as const) : [[key, given] as const]
    return entries.flatMap(([name, entry]) => {
      if (this.#objects > objectsMax) return []
      try {
        const objects = typeof entry === 'string' ? this.#objectsIn(entry) : checked([entry])
        this.#objects += objects.length
        if (this.#objects > objectsMax) throw new Error(`an experiment can apply at most ${objectsMax} objects`)
        return objects.map(object => ({ path: fields.at(name), object }))
      } catch (error) {
        fields.fault(name, (error as Error).message)
        return []
      }
    })
  }

  #objectsIn(file: string): ApiObject[] {
    const text = this.#load(file)
    try {
      return checked(readDocuments(text))
    } catch (error) {
      throw new Error(`${file}: ${(error as Error).message.replace(/^yaml: /, '')}`)
    }
  }
}

function checked(documents: readonly unknown[]): ApiObject[] {
  const objects = objectsIn(documents)
  const at = objects.findIndex(object => !isManifest(object))
  if (at >= 0) throw new Error(`${objects.length > 1 ? `object ${at + 1}` : 'an object'} needs apiVersion, kind and metadata.name`)
  if (objects.length === 0) throw new Error('it contains no objects')
  return objects as ApiObject[]
}

function faultIn(fields: Fields): Action | undefined {
  try {
    return { verb: 'fault', fault: readFault(fields.raw('fault')) }
  } catch (error) {
    if (!(error instanceof FaultError)) throw error
    fields.fault(pathInFault(error), error.message)
    return undefined
  }
}

export const pathInFault = ({ path }: FaultError): string =>
  `fault${path.map(key => (typeof key === 'number' ? `[${key}]` : `.${key}`)).join('')}`

function conditionIn(fields: Fields, key: string): Condition {
  const own = fields.map(key)
  const condition = readCondition(own)
  own.endWithChoices()
  return condition
}

function objectIn(fields: Fields, key: string): ObjectName {
  const object = readName(fields, key)
  if (object.resource !== '' && object.name === undefined) fields.fault(key, 'must name one object, such as deployment/web')
  return object
}

function filledText(fields: Fields, key: string): string {
  if (fields.raw(key) === '') fields.fault(key, 'is empty')
  return fields.text(key)
}

function formatAction(action: Action): string {
  switch (action.verb) {
    case 'fault':
      return formatFault(action.fault)
    case 'sleep':
      return `wait ${formatDuration(action.forMs)}`
    case 'wait':
      return `wait for ${action.condition.text}`
    case 'expect':
      return `expect ${action.condition.text}${action.forMs > 0 ? ` for ${formatDuration(action.forMs)}` : ''}`
    case 'clock':
      return `move the clock by ${formatDuration(action.byMs)}`
    case 'apply':
      return `apply ${action.manifests.length} ${action.manifests.length === 1 ? 'object' : 'objects'}`
    case 'patch':
    case 'delete':
      return `${action.verb} ${formatName(action.object)}`
    case 'drain':
      return `drain ${action.node}`
    case 'run':
      return `run ${action.command.trim().replace(/\n[\s\S]*/, ' …')}`
  }
}
