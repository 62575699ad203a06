// Evaluates all validation rules of a schema on one object (apiextensions, pkg/apiserver/schema/cel/validation.go).
//
// A rule is compiled the first time that an object has a value for it. A CRD can have hundreds of rules, while an
// object may set only a few of the fields.

import { getOwn } from '../../runtime/std/index.js'
import type { Gates } from '../feature-gates/index.js'
import { deepEqual, type FieldError, field, isMap, writeJson } from '../object/index.js'
import { itemSchemaOf, mapValueSchemaOf, type RuleSchema } from './schema/json-schema.js'
import { compileRule, type ValidationRule } from './validation-rule.js'

export interface ObjectRulesInput {
  readonly object: unknown
  /** The object before the update, or undefined on create. */
  readonly old?: unknown
  readonly budget: number
  readonly path?: string
}

export interface ObjectRulesResult {
  readonly errors: readonly FieldError[]
  /**
   * Violations on values that the update did not change (validation ratcheting). They are returned to the client as
   * warnings and do not reject the update.
   */
  readonly warnings: readonly FieldError[]
  readonly budget: number
}

export interface ObjectRules {
  evaluate(input: ObjectRulesInput): ObjectRulesResult
}

/** Returns undefined if the schema has no rules. */
export function rulesOf(schema: RuleSchema, gates?: Gates): ObjectRules | undefined {
  const node = buildRuleNode(schema, true, gates)
  if (node === undefined) return undefined
  return {
    evaluate: ({ object, old, budget, path = '' }) => {
      const visitor = new RuleVisitor(budget)
      visitor.value(node, {
        value: object,
        old: old ?? undefined,
        path,
        isUnchanged: () => old !== undefined && deepEqual(object, old)
      })
      return { errors: visitor.errors, warnings: visitor.warnings, budget: visitor.budget }
    }
  }
}

/** A schema node that has rules, or has descendants with rules. */
interface RuleNode {
  readonly schema: RuleSchema
  readonly rules: () => readonly (ValidationRule | readonly FieldError[])[]
  readonly fields: ReadonlyMap<string, RuleNode>
  readonly values: RuleNode | undefined
  readonly items: RuleNode | undefined
}

function buildRuleNode(schema: RuleSchema, isObject: boolean, gates: Gates | undefined): RuleNode | undefined {
  const buildChild = (inner: RuleSchema | undefined): RuleNode | undefined =>
    inner === undefined ? undefined : buildRuleNode(inner, false, gates)
  const fields = new Map<string, RuleNode>()
  for (const [name, property] of Object.entries(schema.properties ?? {})) {
    const node = buildChild(property)
    if (node !== undefined) fields.set(name, node)
  }
  const [values, items] = [buildChild(mapValueSchemaOf(schema)), buildChild(itemSchemaOf(schema))]
  const ruleSpecs = schema['x-kubernetes-validations'] ?? []
  if (ruleSpecs.length === 0 && fields.size === 0 && values === undefined && items === undefined) return undefined
  let compiled: readonly (ValidationRule | readonly FieldError[])[] | undefined
  const compile = () =>
    ruleSpecs.map(rule => {
      const result = compileRule({ schema, rule, isObject, gates })
      return result.ok ? result.rule : result.errors
    })
  return { schema, fields, values, items, rules: () => (compiled ??= compile()) }
}

interface VisitedValue {
  readonly value: unknown
  /** The previous value, or undefined if the value is new or cannot be matched to a previous one. */
  readonly old: unknown
  readonly path: string
  /**
   * Returns whether the update left this value unchanged. If there is no previous value, the enclosing value is
   * compared instead.
   */
  readonly isUnchanged: () => boolean
}

type Json = Readonly<Record<string, unknown>>

class RuleVisitor {
  readonly errors: FieldError[] = []
  readonly warnings: FieldError[] = []
  budget: number

  constructor(budget: number) {
    this.budget = budget
  }

  value(node: RuleNode, visited: VisitedValue): void {
    const { value } = visited
    if (value === null || value === undefined || this.budget < 0) return
    this.#evaluateRules(node, visited)
    if (Array.isArray(value)) this.#visitItems(node, value, visited)
    else if (isMap(value)) this.#visitFields(node, value, visited)
  }

  #evaluateRules(node: RuleNode, { value, old, path, isUnchanged }: VisitedValue): void {
    for (const rule of node.rules()) {
      if (this.budget < 0) return
      if (!('evaluate' in rule)) {
        for (const { message } of rule)
          this.errors.push(field.invalid(path, node.schema.type ?? '', `rule compile error: ${message}`))
        continue
      }
      const { error, budget, isViolated } = rule.evaluate({ self: value, oldSelf: old, budget: this.budget, path })
      this.budget = budget
      if (error === undefined) continue
      if (isViolated && !rule.isTransition && isUnchanged()) this.warnings.push(error)
      else this.errors.push(error)
    }
  }

  #visitFields(node: RuleNode, value: Json, { old, path, isUnchanged }: VisitedValue): void {
    const before = isMap(old) ? old : undefined
    for (const [name, fieldValue] of Object.entries(value)) {
      const fieldNode = node.fields.get(name)
      const inner = fieldNode ?? node.values
      if (inner === undefined) continue
      const oldValue = before !== undefined && Object.hasOwn(before, name) ? before[name] : undefined
      this.value(inner, {
        value: fieldValue,
        old: oldValue,
        path: fieldNode === undefined ? field.at(path, name) : field.child(path, name),
        isUnchanged: oldValue === undefined ? isUnchanged : () => deepEqual(fieldValue, oldValue)
      })
    }
  }

  /** Items can be matched to their previous values only if the list has map keys. */
  #visitItems({ schema, items }: RuleNode, value: readonly unknown[], { old, path, isUnchanged }: VisitedValue): void {
    if (items === undefined) return
    const keys = schema['x-kubernetes-list-type'] === 'map' ? schema['x-kubernetes-list-map-keys'] : undefined
    const identity = (item: unknown): string =>
      writeJson((keys ?? []).map(key => (isMap(item) ? (getOwn(item, key) ?? null) : null)))
    const before = new Map(keys === undefined || !Array.isArray(old) ? [] : old.map(item => [identity(item), item]))
    for (const [index, item] of value.entries()) {
      const oldValue = before.size === 0 ? undefined : before.get(identity(item))
      this.value(items, {
        value: item,
        old: oldValue,
        path: field.at(path, index),
        isUnchanged: oldValue === undefined ? isUnchanged : () => deepEqual(item, oldValue)
      })
    }
  }
}
