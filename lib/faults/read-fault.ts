// Parses and validates a fault from untrusted input. It needs no cluster, so a file can be checked before anything
// starts.

import { getOwn } from '../runtime/std/index.js'
import { catalogue, type Fault, findFaultKind } from './catalogue.js'
import { FaultError } from './fault.js'
import type { FaultKind } from './fault-kind-definition.js'
import { faultOptionsOf, targetParametersOf } from './fault-parameters.js'
import { camelCase, defaultOf, type FaultOption, readOption } from './options.js'
import { withTargetPath } from './targets/resolve.js'
import { parseTarget } from './targets/syntax.js'

type Fields = Readonly<Record<string, unknown>>

export const idLengthMax = 300
const quotedLengthMax = 64

/**
 * Parses a fault, and throws a `FaultError` if it is invalid. An option may be given as its field (`forMs: 10000`) or
 * as its flag (`for: '10s'`). The result uses field names, includes defaults, omits flags that are off, and can be
 * parsed again unchanged.
 */
export function readFault(value: unknown): Fault {
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    throw new FaultError('a fault must be an object with an action')
  const { action, targets = [], id, ...rawOptions } = value as Fields
  const kind = findFaultKind(action)
  const names = catalogue.map(({ name }) => name).join(', ')
  if (action === undefined) throw new FaultError(`a fault needs an action: ${names}`)
  if (kind === undefined) throw new FaultError(`there is no fault ${quoteInput(action)}: ${names}`, ['action'])
  const fault = {
    action,
    targets: readTargets(kind, targets),
    ...readOptions(kind, rawOptions),
    ...readId(id)
  } as Fault
  if (!('seed' in kind.options) && fault.seed !== undefined && fault.pick === undefined)
    throw new FaultError('seed has no effect without pick: add pick, or remove seed', ['seed'])
  if (fault.pick !== undefined && fault.targets.length === 0)
    throw new FaultError('there is no target to pick from: name one, or remove pick', ['pick'])
  kind.check?.(fault)
  return fault
}

const quoteInput = (value: unknown): string =>
  typeof value === 'string' ? JSON.stringify(value.slice(0, quotedLengthMax)) : 'of that kind'

function readId(id: unknown): { readonly id?: string } {
  if (id === undefined) return {}
  if (typeof id === 'string' && id.length <= idLengthMax && /^[a-z0-9][-\w./]*$/i.test(id)) return { id }
  throw new FaultError(`id: expected at most ${idLengthMax} letters, digits and the characters - _ . /`, ['id'])
}

function readTargets(kind: FaultKind, targets: unknown): readonly string[] {
  const { name, targetType, endsFaults } = kind
  if (!Array.isArray(targets)) throw new FaultError('targets: expected a list of names', ['targets'])
  const parameters = targetParametersOf(kind)
  if (targets.length > parameters.length) {
    const limit = parameters.length === 1 ? 'one target' : 'two targets'
    throw new FaultError(`${name} takes ${limit} at most: to name several, separate them with commas`, [
      'targets',
      parameters.length
    ])
  }
  for (const [index, { isRequired, choices, help }] of parameters.entries()) {
    const text: unknown = targets[index]
    if (index >= targets.length && !isRequired) break
    const path = index < targets.length ? ['targets', index] : ['targets']
    if (choices?.some(choice => choice === text) === false)
      throw new FaultError(
        `${name} needs one of ${choices.join(', ')} after its target, as in targets: [${targets[0]}, ${choices[0]}]`,
        path
      )
    if (typeof text !== 'string') throw new FaultError(`${name} needs a target: name ${help}`, path)
    const isPod = withTargetPath(index, () => parseTarget(text)).of === 'pods'
    if (isPod && !targetType.includes('pod') && targetType !== 'link' && !(endsFaults === true && targets.length === 1))
      throw new FaultError(
        `${name} does not hit pods: name the node of ${text}, which \`kubectl get pods -o wide\` shows`,
        path
      )
    if (!isPod && (targetType === 'pod' || targetType === 'future pod'))
      throw new FaultError(`${name} hits only pods: name ${help}`, path)
  }
  return [...targets]
}

/**
 * A flag that belongs to another kind of fault is tolerated if it is false, because callers pass the same flags to
 * different faults.
 */
const isFlagOfAny = (field: string): boolean =>
  catalogue.some(kind => getOwn(faultOptionsOf(kind), field)?.type === 'flag')

function readOptions(kind: FaultKind, rawOptions: Fields): Fields {
  const options = Object.entries(faultOptionsOf(kind))
  const parsed = new Map<string, unknown>()
  for (const [key, value] of Object.entries(rawOptions)) {
    const [field, option] = options.find(([field, { flag }]) => key === field || key === camelCase(flag)) ?? []
    if (value === undefined || (value === false && option === undefined && isFlagOfAny(key))) continue
    if (field === undefined || option === undefined) {
      const optionNames = options.map(([field, { flag }]) => (key.endsWith('Ms') ? field : camelCase(flag)))
      const hint = optionNames.length === 0 ? '' : `: it has ${optionNames.join(', ')}`
      throw new FaultError(`${kind.name} has no option ${key.slice(0, quotedLengthMax)}${hint}`, [key])
    }
    if (parsed.has(field))
      throw new FaultError(`${camelCase(option.flag)} and ${field} are the same option: remove one`, [key])
    parsed.set(field, readField(key, key === field, option, value))
  }
  const fields = options.map(([field, option]) => {
    const value = parsed.get(field) ?? defaultOf(option)
    if (value === undefined && option.isRequired === true)
      throw new FaultError(`${kind.name} needs ${camelCase(option.flag)}: ${option.help}`)
    return [field, value] as const
  })
  return Object.fromEntries(fields.filter(([, value]) => value !== undefined && value !== false))
}

function readField(key: string, isField: boolean, option: FaultOption, value: unknown): unknown {
  try {
    // A plain number is only accepted under the field name, such as `forMs`, because that name gives the unit.
    if (option.type === 'duration' && isField && typeof value !== 'number')
      throw new FaultError('a number of milliseconds')
    return readOption(option, option.type === 'duration' && !isField && typeof value !== 'string' ? undefined : value)
  } catch (error) {
    throw error instanceof FaultError
      ? new FaultError(`${key}: expected ${error.message}`, [key, ...error.path])
      : error
  }
}
