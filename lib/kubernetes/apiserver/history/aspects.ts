// Compares the aspects of an object before and after a write.
//
// `labels` and `template` have no value, and only change. So does `annotations`, which says that a new generation has
// the same spec.

import { aspectValuesOf } from '../../aspects/index.js'
import { type ApiObject, deepEqual, readJson, writeJson } from '../../object/index.js'
import { type SpecChanges, SpecDiff } from './spec-changes.js'

type Values = Record<string, string>

export interface Aspects {
  readonly values: Values
  /** The aspects that have no value are compared as text, because a verb may change the old object in place. */
  readonly labels?: string | undefined
  readonly template?: string
  /** The spec without its template. The two are kept apart, so that scaling does not parse the template. */
  readonly settings?: string
}

/**
 * `kind` includes the group. A write to the status can change neither labels nor a spec, so those are then skipped.
 */
export function aspectsOf(kind: string, object: ApiObject, isStatusWrite: boolean): Aspects {
  const { metadata } = object
  const { spec } = object as { readonly spec?: { readonly template?: unknown } }
  const values = aspectValuesOf(kind, object)
  if (isStatusWrite) return { values }
  const labels = JSON.stringify(metadata.labels)
  // A Lease is renewed all the time, and its holder is all that matters.
  if (spec === undefined || kind === 'Lease.coordination.k8s.io') return { values, labels }
  if (spec?.template === undefined) return { values, labels, settings: writeJson(spec) }
  return { values, labels, template: writeJson(spec.template), settings: writeJson({ ...spec, template: undefined }) }
}

export interface AspectChanges extends SpecChanges {
  /** The names of the aspects that differ. */
  readonly changes: string[]
}

/** The result has `fields` if the spec or the generation has changed. */
export function compareAspects(kind: string, before: Aspects, after: Aspects): AspectChanges {
  const changes = changedValues(before.values, after.values)
  if (!isSameJson(before.labels, after.labels)) changes.push('labels')
  const isNewGeneration = changes.includes('spec')
  if (!isNewGeneration && before.template === after.template && before.settings === after.settings) return { changes }
  const diff = new SpecDiff()
  if (before.template !== after.template) diff.compare('template', parse(before.template), parse(after.template))
  if (diff.count > 0) changes.push('template')
  if (before.settings !== after.settings) diff.compare('', parse(before.settings) ?? {}, parse(after.settings) ?? {})
  if (diff.count === 0 && !isNewGeneration) return { changes }
  // A Deployment's generation also counts changes of its annotations.
  if (diff.count === 0 && kind === 'Deployment.apps') changes.push('annotations')
  return { changes, ...diff.changes }
}

function changedValues(before: Values, after: Values): string[] {
  const changes: string[] = []
  for (const name in after) if (after[name] !== before[name]) changes.push(name)
  for (const name in before) if (after[name] === undefined) changes.push(name)
  // A deletion raises the generation, although it leaves the spec as it is.
  return changes.includes('terminating') ? changes.filter(name => name !== 'spec' && name !== 'edits') : changes
}

const parse = (text: string | undefined): unknown => (text === undefined ? undefined : readJson(text))

/** Clients choose the order of fields, so different texts may hold the same value. */
const isSameJson = (a: string | undefined, b: string | undefined): boolean =>
  a === b || deepEqual(parse(a) ?? {}, parse(b) ?? {})
