// Evaluates all validation rules of a schema on one object (apiextensions, pkg/apiserver/schema/cel/validation.go).
//
// A rule is compiled the first time that an object has a value for it. A CRD can have hundreds of rules, while an
// object may set only a few of the fields.

import { getOwn } from '../../runtime/std/index.js'
import type { Gates } from '../gates/index.js'
import { deepEqual, type FieldError, field, isMap, writeJson } from '../object/index.js'
import { compileRule, type Rule } from './rule.js'
import { itemsOf, type RuleSchema, valuesOf } from './schema/json-schema.js'

export interface ObjectQuestion {
  readonly object: unknown
  /** The object before the update, or undefined on create. */
  readonly old?: unknown
  readonly budget: number
  readonly path?: string
}

export interface ObjectAnswer {
  readonly faults: readonly FieldError[]
  /**
   * Violations on values that the update did not change (validation ratcheting). They are returned to the client as
   * warnings and do not reject the update.
   */
  readonly warnings: readonly FieldError[]
  readonly budget: number
}

export interface ObjectRules {
  evaluate(question: ObjectQuestion): ObjectAnswer
}

/** Returns undefined if the schema has no rules. */
export function rulesOf(schema: RuleSchema, gates?: Gates): ObjectRules | undefined {
  const node = nodeOf(schema, true, gates)
  if (node === undefined) return undefined
  return {
    evaluate: ({ object, old, budget, path = '' }) => {
      const visit = new Visit(budget)
      visit.value(node, { value: object, old: old ?? undefined, path, isUnchanged: () => old !== undefined && deepEqual(object, old) })
      return { faults: visit.faults, warnings: visit.warnings, budget: visit.budget }
    }
  }
}

/** A schema node that has rules, or has descendants with rules. */
interface Node {
  readonly schema: RuleSchema
  readonly rules: () => readonly (Rule | readonly FieldError[])[]
  readonly fields: ReadonlyMap<string, Node>
  readonly values: Node | undefined
  readonly items: Node | undefined
}

function nodeOf(schema: RuleSchema, isObject: boolean, gates: Gates | undefined): Node | undefined {
  const part = (inner: RuleSchema | undefined): Node | undefined => (inner === undefined ? undefined : nodeOf(inner, false, gates))
  const fields = new Map<string, Node>()
  for (const [name, property] of Object.entries(schema.properties ?? {})) {
    const node = part(property)
    if (node !== undefined) fields.set(name, node)
  }
  const [values, items] = [part(valuesOf(schema)), part(itemsOf(schema))]
  const texts = schema['x-kubernetes-validations'] ?? []
  if (texts.length === 0 && fields.size === 0 && values === undefined && items === undefined) return undefined
  let compiled: readonly (Rule | readonly FieldError[])[] | undefined
  const compile = () =>
    texts.map(rule => {
      const result = compileRule({ schema, rule, isObject, gates })
      return result.ok ? result.rule : result.faults
    })
  return { schema, fields, values, items, rules: () => (compiled ??= compile()) }
}

interface Visited {
  readonly value: unknown
  /** The previous value, or undefined if the value is new or cannot be matched to a previous one. */
  readonly old: unknown
  readonly path: string
  /** Returns whether the update left this value unchanged. If there is no previous value, the enclosing value is compared instead. */
  readonly isUnchanged: () => boolean
}

type Json = Readonly<Record<string, unknown>>

class Visit {
  readonly faults: FieldError[] = []
  readonly warnings: FieldError[] = []
  budget: number

  constructor(budget: number) {
    this.budget = budget
  }

  value(node: Node, visited: Visited): void {
    const { value } = visited
    if (value === null || value === undefined || this.budget < 0) return
    this.#ask(node, visited)
    if (Array.isArray(value)) this.#items(node, value, visited)
    else if (isMap(value)) this.#fields(node, value, visited)
  }

  #ask(node: Node, { value, old, path, isUnchanged }: Visited): void {
    for (const rule of node.rules()) {
      if (this.budget < 0) return
      if (!('evaluate' in rule)) {
        for (const { message } of rule) this.faults.push(field.invalid(path, node.schema.type ?? '', `rule compile error: ${message}`))
        continue
      }
      const { fault, budget, isBroken } = rule.evaluate({ self: value, oldSelf: old, budget: this.budget, path })
      this.budget = budget
      if (fault === undefined) continue
      if (isBroken && !rule.isTransition && isUnchanged()) this.warnings.push(fault)
      else this.faults.push(fault)
    }
  }

  #fields(node: Node, value: Json, { old, path, isUnchanged }: Visited): void {
    const before = isMap(old) ? old : undefined
    for (const [name, part] of Object.entries(value)) {
      const known = node.fields.get(name)
      const inner = known ?? node.values
      if (inner === undefined) continue
      const was = before !== undefined && Object.hasOwn(before, name) ? before[name] : undefined
      this.value(inner, {
        value: part,
        old: was,
        path: known === undefined ? field.at(path, name) : field.child(path, name),
        isUnchanged: was === undefined ? isUnchanged : () => deepEqual(part, was)
      })
    }
  }

  /** Items can be matched to their previous values only if the list has map keys. */
  #items({ schema, items }: Node, value: readonly unknown[], { old, path, isUnchanged }: Visited): void {
    if (items === undefined) return
    const keys = schema['x-kubernetes-list-type'] === 'map' ? schema['x-kubernetes-list-map-keys'] : undefined
    const identity = (item: unknown): string => writeJson((keys ?? []).map(key => (isMap(item) ? (getOwn(item, key) ?? null) : null)))
    const before = new Map(keys === undefined || !Array.isArray(old) ? [] : old.map(item => [identity(item), item]))
    for (const [index, item] of value.entries()) {
      const was = before.size === 0 ? undefined : before.get(identity(item))
      this.value(items, {
        value: item,
        old: was,
        path: field.at(path, index),
        isUnchanged: was === undefined ? isUnchanged : () => deepEqual(item, was)
      })
    }
  }
}
