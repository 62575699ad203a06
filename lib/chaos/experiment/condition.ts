// A condition selects objects or components, tests each one, and counts those that pass. Without bounds, it holds if at least one is
// selected and all pass, like `kubectl wait`.

import { healthOf } from '../../kubernetes/health/index.js'
import { type Fields, isMap, type JsonPath, parseJsonPath, parseLabelSelector } from '../../kubernetes/object/index.js'
import { firstNames } from '../../runtime/std/index.js'
import type { TracedObject } from '../../runtime/trace/index.js'
import type { Bounds } from './experiment.js'
import { boundsOf, countOf, formatBounds, isBounded, isWithin } from './values.js'

/** Selects objects in kubectl's syntax, such as `pods` or `deployment/web`. */
export interface ObjectName {
  readonly path: string
  readonly resource: string
  readonly name: string | undefined
  readonly namespace: string
  readonly selector: string
}

/** Selects components and controllers, by role or by address. */
export interface PartName {
  readonly path: string
  readonly parts: string
}

export interface Condition {
  readonly of: ObjectName | PartName
  readonly tests: readonly Test[]
  readonly count: Bounds
  readonly text: string
}

interface Test {
  readonly text: string
  /** Describes the item's actual state if it fails the test. Returns undefined if it passes. */
  failure(item: Item): string | undefined
}

/** An API object, or a component of the cluster's topology. */
export type Item = object

export interface Judgement {
  readonly holds: boolean
  /** A description of the observed state, for the report. */
  readonly text: string
}

const shownMax = 3
const testsMax = 10

export function readCondition(fields: Fields): Condition {
  const parts = fields.text('parts')
  const of = parts === '' ? readSelection(fields) : { path: fields.at('parts'), parts }
  const tests = [...(parts === '' ? objectTests(fields) : []), ...pathTests(fields, 'where', true), ...pathTests(fields, 'unless', false)]
  const [exactly, bounds] = [countOf(fields, 'count'), boundsOf(fields, countOf)]
  if (exactly !== undefined && isBounded(bounds)) fields.fault('count', 'cannot be combined with atLeast or atMost')
  const count = exactly === undefined ? bounds : { atLeast: exactly, atMost: exactly }
  const subject = 'parts' in of ? parts : formatName(of)
  const said = tests.map(({ text }) => text).join(', ')
  const text = isBounded(count) ? `${formatBounds(count, String)} of ${subject} ${said}` : `${subject} ${said || 'exists'}`
  return { of, tests, count, text: text.trim() }
}

export const formatName = ({ resource, name, namespace, selector }: ObjectName): string =>
  [name === undefined ? resource : `${resource}/${name}`, selector && `(${selector})`, namespace !== 'default' && `in ${namespace}`]
    .filter(Boolean)
    .join(' ')

export function readName(fields: Fields, key: string): ObjectName {
  const faults = fields.faults.length
  const [, resource = '', name] = /^([\w.-]+)(?:\/([^\s/]+))?$/.exec(fields.text(key)) ?? []
  if (resource === '' && fields.faults.length === faults) fields.fault(key, 'must name objects as kubectl does: pods, deployment/web')
  return { path: fields.at(key), resource: resource.toLowerCase(), name, namespace: fields.text('namespace') || 'default', selector: '' }
}

function readSelection(fields: Fields): ObjectName {
  const [name, selector] = [readName(fields, 'get'), fields.text('selector')]
  const parsed = parseLabelSelector(selector)
  if (!parsed.ok) fields.fault('selector', parsed.fault)
  return { ...name, selector }
}

function objectTests(fields: Fields): Test[] {
  const tests: Test[] = []
  const condition = fields.text('condition')
  if (condition !== '') {
    const [, type, status = 'True'] = /^([\w./-]+)(?:=(True|False|Unknown))?$/.exec(condition) ?? []
    const path = parseJsonPath(`.status.conditions[?(@.type=="${type}")].status`)
    if (type === undefined || path === undefined)
      fields.fault('condition', 'must be a condition type with an optional status, such as Ready or Ready=False')
    else tests.push({ ...valueTest(type, path, status, true), text: condition })
  }
  if (fields.raw('healthy') !== undefined) {
    const isWanted = fields.flag('healthy', true)
    const failure = (item: Item) =>
      isHealthy(item as TracedObject) === isWanted ? undefined : healthOf(item as TracedObject).text || 'healthy'
    tests.push({ text: isWanted ? 'healthy' : 'not healthy', failure })
  }
  return tests
}

/** Whether an object is healthy, by the same rules as `kabuki status`. */
export const isHealthy = (object: TracedObject): boolean => ['good', 'over'].includes(healthOf(object).level)

function pathTests(fields: Fields, key: string, isWanted: boolean): Test[] {
  const values = fields.raw(key) ?? {}
  if (!isMap(values) || Object.keys(values).length > testsMax) {
    fields.fault(key, `must be a map of up to ${testsMax} paths, such as { spec.nodeName: worker-1 }`)
    return []
  }
  return Object.entries(values).flatMap(([name, value]) => {
    const path = parseJsonPath(name.replace(/^\.?/, '.'))
    if (path === undefined || /^[{$]/.test(name))
      fields.fault(`${key}.${name}`, 'must be a path such as status.phase or spec.taints[*].key')
    else if (typeof value === 'object' && value !== null) fields.fault(`${key}.${name}`, 'must be text, a number, true, false or null')
    else return [valueTest(name, path, value, isWanted)]
    return []
  })
}

/** Builds a test of the value at a path. Null matches a missing field. So do 0 and false, because the API omits most zero values. */
function valueTest(name: string, path: JsonPath, value: unknown, isWanted: boolean): Test {
  return {
    text: `${name}${isWanted ? '=' : '!='}${value}`,
    failure(item) {
      const found = path.find(item)
      const isFound = found.length === 0 ? !value : value !== null && found.some(one => String(one) === String(value))
      const shown = found.map(one => (typeof one === 'string' ? one : JSON.stringify(one)))
      return isFound === isWanted ? undefined : found.length === 0 ? `no ${name}` : `${name} is ${firstNames(shown, shownMax)}`
    }
  }
}

export function judge({ tests, count }: Condition, items: readonly Item[]): Judgement {
  const judged = items.map(item => ({ name: nameOf(item), why: tests.map(test => test.failure(item)).find(why => why !== undefined) }))
  const passing = judged.filter(({ why }) => why === undefined).map(({ name }) => name)
  const failing = judged.flatMap(({ name, why }) => (why === undefined ? [] : [`${name}: ${why}`]))
  const holds = isBounded(count) ? isWithin(passing.length, count) : passing.length > 0 && failing.length === 0
  if (items.length === 0) return { holds, text: 'none found' }
  const share = `${passing.length} of ${items.length}`
  if (holds) return { holds, text: items.length === 1 ? '' : share }
  const shown = passing.length > (count.atMost ?? passing.length) ? passing : failing
  const list = [...shown.slice(0, shownMax), ...(shown.length > shownMax ? [`${shown.length - shownMax} more`] : [])].join('; ')
  return { holds, text: items.length === 1 && failing.length === 1 ? list : `${share}${list && ` (${list})`}` }
}

const nameOf = (item: Item): string => ('address' in item ? String(item.address) : (item as TracedObject).metadata.name)
