// A condition selects objects or components, tests each one, and counts those that pass. Without bounds, it holds if at
// least one is selected and all pass, like `kubectl wait`.

import { healthOf } from '../../../kubernetes/health/index.js'
import {
  type ConfigReader,
  isMap,
  type JsonPath,
  parseJsonPath,
  parseLabelSelector
} from '../../../kubernetes/object/index.js'
import { firstNames, formatCount } from '../../../runtime/std/index.js'
import { concealContainerText, hiddenText, markPrivate, type TracedObject } from '../../../runtime/trace/index.js'
import type { Bounds } from './experiment.js'
import { isSecretPath, selectsSecrets } from './private-text.js'
import { formatBounds, isBounded, isWithin, readBounds, readCount } from './value-parsers.js'

/** Selects objects in kubectl's syntax, such as `pods` or `deployment/web`. */
export interface ObjectSelection {
  readonly path: string
  readonly resource: string
  readonly name: string | undefined
  readonly namespace: string
  readonly selector: string
}

/** Selects components and controllers, by role or by address. */
export interface ComponentSelection {
  readonly path: string
  readonly parts: string
}

export interface ExperimentCondition {
  readonly of: ObjectSelection | ComponentSelection
  readonly tests: readonly ItemTest[]
  readonly count: Bounds
  /** If true, its names, labels and values count as correct even if nothing has them in the whole run. */
  readonly allowsUnseen: boolean
  readonly text: string
}

export interface ItemTest {
  readonly text: string
  /** What the test compares. It is absent in a test of health. */
  readonly target?: TestedValue
  /** Describes the item's actual state if it fails the test. Returns undefined if it passes. */
  failure(item: ConditionItem): string | undefined
}

interface TestedValue {
  /** The field of the experiment that has the test. */
  readonly field: string
  readonly path: JsonPath
  readonly value: unknown
  readonly isSecret?: true
}

/** An API object, or a component of the cluster's topology. */
export type ConditionItem = object

export interface ConditionResult {
  readonly holds: boolean
  /** A description of the observed state, for the report. */
  readonly text: string
  /** When the condition began to hold, on the host's clock, if the check knows that. */
  readonly sinceMs?: number | undefined
  /** Why the time at which the condition began to hold is not known. */
  readonly unknownSince?: string
  /** When a fault began, which is after its step has looked up the targets. */
  readonly injectedAtMs?: number
  /** When the last poll began that found the opposite. */
  readonly failedAtMs?: number | undefined
}

const listedItemsMax = 3
const testsMax = 10

export function readCondition(fields: ConfigReader): ExperimentCondition {
  const parts = fields.text('parts')
  const selection = parts === '' ? readSelection(fields) : { path: fields.at('parts'), parts }
  const isOfSecrets = 'resource' in selection && selectsSecrets(selection.resource)
  const tests = [
    ...(parts === '' ? objectTests(fields) : []),
    ...pathTests(fields, 'where', true, isOfSecrets),
    ...pathTests(fields, 'unless', false, isOfSecrets)
  ]
  const [exactly, bounds] = [readCount(fields, 'count'), readBounds(fields, readCount)]
  if (exactly !== undefined && isBounded(bounds)) fields.fault('count', 'cannot be combined with atLeast or atMost')
  const count = exactly === undefined ? bounds : { atLeast: exactly, atMost: exactly }
  const isSingle = 'name' in selection && selection.name !== undefined
  if (isBounded(count) && isWithin(0, count) && isWithin(isSingle ? 1 : Number.POSITIVE_INFINITY, count))
    fields.fault(count.atMost === undefined ? 'atLeast' : 'atMost', 'holds whatever happens, so it checks nothing')
  const subject = 'parts' in selection ? parts : formatObjectSelection(selection)
  const testsText = tests.map(({ text }) => text).join(', ')
  const text = isBounded(count)
    ? `${formatBounds(count, String)} of ${subject} ${testsText}`
    : `${subject} ${testsText || 'exists'}`
  return { of: selection, tests, count, allowsUnseen: fields.flag('allowUnseen', false), text: text.trim() }
}

export const formatObjectSelection = ({ resource, name, namespace, selector }: ObjectSelection): string =>
  [
    name === undefined ? resource : `${resource}/${name}`,
    selector && `(${selector})`,
    namespace !== 'default' && `in ${namespace}`
  ]
    .filter(Boolean)
    .join(' ')

export function readObjectName(fields: ConfigReader, key: string): ObjectSelection {
  const errorsBefore = fields.faults.length
  const [, resource = '', name] = /^([\w.-]+)(?:\/([^\s/]+))?$/.exec(fields.text(key)) ?? []
  if (resource === '' && fields.faults.length === errorsBefore)
    fields.fault(key, 'must name objects as kubectl does: pods, deployment/web')
  return {
    path: fields.at(key),
    resource: resource.toLowerCase(),
    name,
    namespace: fields.text('namespace') || 'default',
    selector: ''
  }
}

export function readSelection(fields: ConfigReader, key = 'get'): ObjectSelection {
  const [name, selector] = [readObjectName(fields, key), fields.text('selector')]
  const parsed = parseLabelSelector(selector)
  if (!parsed.ok) fields.fault('selector', parsed.fault)
  return { ...name, selector }
}

function objectTests(fields: ConfigReader): ItemTest[] {
  const tests: ItemTest[] = []
  const condition = fields.text('condition')
  if (condition !== '') {
    const [, type, status = 'True'] = /^([\w./-]+)(?:=(True|False|Unknown))?$/.exec(condition) ?? []
    const path = parseJsonPath(`.status.conditions[?(@.type=="${type}")].status`)
    if (type === undefined || path === undefined)
      fields.fault('condition', 'must be a condition type with an optional status, such as Ready or Ready=False')
    else
      tests.push({ ...valueTest(type, { field: fields.at('condition'), path, value: status }, true), text: condition })
  }
  if (fields.raw('healthy') !== undefined) {
    const shouldMatch = fields.flag('healthy', true)
    const failure = (item: ConditionItem) =>
      isHealthy(item as TracedObject) === shouldMatch ? undefined : healthOf(item as TracedObject).text || 'healthy'
    tests.push({ text: shouldMatch ? 'healthy' : 'not healthy', failure })
  }
  return tests
}

/** Whether an object is healthy, by the same rules as `kabuki status`. */
export const isHealthy = (object: TracedObject): boolean => ['good', 'over'].includes(healthOf(object).level)

function pathTests(fields: ConfigReader, key: string, shouldMatch: boolean, isOfSecrets: boolean): ItemTest[] {
  const values = fields.raw(key) ?? {}
  if (!isMap(values) || Object.keys(values).length > testsMax) {
    fields.fault(key, `must be a map of up to ${testsMax} paths, such as { spec.nodeName: worker-1 }`)
    return []
  }
  return Object.entries(values).flatMap(([name, value]) => {
    const path = parseJsonPath(name.replace(/^\.?/, '.'))
    if (path === undefined || /^[{$]/.test(name))
      fields.fault(`${key}.${name}`, 'must be a path such as status.phase or spec.taints[*].key')
    else if (typeof value === 'object' && value !== null)
      fields.fault(`${key}.${name}`, 'must be text, a number, true, false or null')
    else {
      const test = isOfSecrets && isSecretPath(name) ? secretTest : valueTest
      return [test(name, { field: fields.at(`${key}.${name}`), path, value }, shouldMatch)]
    }
    return []
  })
}

/**
 * Builds a test of the value at a path. Null matches a missing field. So do 0, false and the empty string, because the
 * API omits most zero values.
 */
function valueTest(name: string, target: TestedValue, shouldMatch: boolean): ItemTest {
  const { path, value } = target
  return {
    target,
    text: `${name}${shouldMatch ? '=' : '!='}${value}`,
    failure(item) {
      const found = path.find(item)
      const isFound =
        found.length === 0 ? !value : value !== null && found.some(actual => String(actual) === String(value))
      if (isFound === shouldMatch) return undefined
      if (found.length === 0) return `no ${name}`
      const reportable = path.find(concealContainerText(item as TracedObject, markPrivate))
      const formatted = reportable.map(actual => (typeof actual === 'string' ? actual : JSON.stringify(actual)))
      return `${name} is ${firstNames(formatted, listedItemsMax)}`
    }
  }
}

/** Builds a test of a Secret's value, which quotes neither the expected value nor the actual one. */
function secretTest(name: string, target: TestedValue, shouldMatch: boolean): ItemTest {
  const { path, value } = target
  const test = valueTest(name, target, shouldMatch)
  return {
    target: { ...target, isSecret: true },
    text: value === null ? test.text : `${name}${shouldMatch ? '=' : '!='}${hiddenText}`,
    failure(item) {
      if (test.failure(item) === undefined) return undefined
      if (path.find(item).length === 0) return `no ${name}`
      return `${name} has ${shouldMatch ? 'another' : 'that'} value`
    }
  }
}

export const holdsWith = ({ count }: ExperimentCondition, passingCount: number, itemCount: number): boolean =>
  isBounded(count) ? isWithin(passingCount, count) : passingCount > 0 && passingCount === itemCount

export function evaluateCondition(condition: ExperimentCondition, items: readonly ConditionItem[]): ConditionResult {
  const { of, tests, count } = condition
  const results = items.map(item => ({
    name: nameOf(item),
    why: tests.map(test => test.failure(item)).find(reason => reason !== undefined)
  }))
  const passing = results.filter(({ why: reason }) => reason === undefined).map(({ name }) => name)
  const failing = results.flatMap(({ name, why: reason }) => (reason === undefined ? [] : [`${name}: ${reason}`]))
  const holds = holdsWith(condition, passing.length, items.length)
  if (items.length === 0) return { holds, text: 'none found' }
  const noun = 'parts' in of ? 'component' : 'object'
  const ratioText = `${passing.length} of ${formatCount(items.length, noun)} ${passing.length === 1 ? 'matches' : 'match'}`
  if (holds) return { holds, text: items.length === 1 ? '' : ratioText }
  const offending = passing.length > (count.atMost ?? passing.length) ? passing : failing
  const list = [
    ...offending.slice(0, listedItemsMax),
    ...(offending.length > listedItemsMax ? [`${offending.length - listedItemsMax} more`] : [])
  ].join('; ')
  return { holds, text: items.length === 1 && failing.length === 1 ? list : `${ratioText}${list && ` (${list})`}` }
}

export const countPassing = ({ tests }: ExperimentCondition, items: readonly ConditionItem[]): number =>
  items.filter(item => tests.every(test => test.failure(item) === undefined)).length

const nameOf = (item: ConditionItem): string =>
  'address' in item ? String(item.address) : (item as TracedObject).metadata.name
