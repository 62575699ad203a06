// Runs all validation of a custom resource on a write, in upstream's order (registry/customresource/strategy.go).

import { type ObjectRules as Expressions, objectCostMax, rulesOf } from '../../../cel/index.js'
import type { Gates } from '../../../gates/index.js'
import { type ApiObject, type FieldError, field } from '../../../object/index.js'
import { type JsonSchema, partsOf } from '../json-schema.js'
import { type ObjectSchema, objectSchemaOf } from './object-schema.js'
import { embeddedFaults, identityFaults } from './part-validation.js'
import type { CustomScale } from './scaling.js'
import { unrelated, valueFaults } from './value-validation.js'

type WithStatus = ApiObject & { readonly status?: unknown }

interface Compiled {
  readonly schema: ObjectSchema
  /** The CEL rules, or undefined if the schema has none. */
  readonly expressions: Expressions | undefined
}

/** CEL rules are skipped after these errors, because the rules may depend on values that are missing or invalid. */
const blocking: readonly FieldError['reason'][] = [
  'FieldValueNotSupported',
  'FieldValueRequired',
  'FieldValueTooLong',
  'FieldValueTooMany',
  'FieldValueTypeInvalid'
]
const unasked = 'some validation rules were not checked because the object was invalid; correct the existing errors to complete validation'

export class ObjectRules {
  readonly #read: () => JsonSchema | undefined
  readonly #gates: Gates
  readonly #scale: CustomScale | undefined
  /** Rule violations on values that an update did not change. They are reported as warnings and do not reject the write. */
  readonly #tolerated = new WeakMap<ApiObject, readonly string[]>()
  #compiled: Compiled | undefined

  /** `read` returns the schema from the CRD. It is called once, on first use. */
  constructor(read: () => JsonSchema | undefined, scale: CustomScale | undefined, gates: Gates) {
    this.#gates = gates
    this.#read = read
    this.#scale = scale
  }

  get schema(): ObjectSchema {
    return this.#all.schema
  }

  get #all(): Compiled {
    if (this.#compiled === undefined) {
      const stated = this.#read()
      const schema = objectSchemaOf(stated)
      if (stated !== undefined) forgetTexts(stated)
      this.#compiled = { schema, expressions: stated === undefined ? undefined : rulesOf(stated, this.#gates) }
    }
    return this.#compiled
  }

  faults(object: ApiObject): readonly FieldError[] {
    const { schema } = this
    const faults = [
      ...valueFaults(object, schema, '', unrelated, this.#gates),
      ...(this.#scale?.faults(object, true) ?? []),
      ...embeddedFaults(object, schema, this.#gates),
      ...identityFaults(object, schema)
    ]
    return this.#withRules(faults, object, undefined)
  }

  /** Values that the update did not change are not validated against the schema again (validation ratcheting). */
  updateFaults(object: ApiObject, old: ApiObject): readonly FieldError[] {
    const { schema } = this
    const faults = [
      ...valueFaults(object, schema, '', old, this.#gates),
      ...(this.#scale?.faults(object, true) ?? []),
      ...embeddedFaults(object, schema, this.#gates),
      ...newIdentityFaults(object, old, schema)
    ]
    return this.#withRules(faults, object, old)
  }

  statusFaults(object: WithStatus, old: WithStatus): readonly FieldError[] {
    const { schema } = this
    const ofStatus = schema.properties?.status
    const { status } = object
    const faults = [
      ...(ofStatus === undefined || status === undefined
        ? []
        : valueFaults(status, ofStatus, 'status', old.status ?? unrelated, this.#gates)),
      ...(this.#scale?.faults(object, false) ?? []),
      ...newIdentityFaults(object, old, schema)
    ]
    return this.#withRules(faults, object, old)
  }

  /** Returns the warnings for an object that passed validation. */
  warnings(object: ApiObject): readonly string[] {
    return this.#tolerated.get(object) ?? none
  }

  #withRules(faults: readonly FieldError[], object: ApiObject, old: ApiObject | undefined): readonly FieldError[] {
    const { expressions } = this.#all
    if (expressions === undefined) return faults
    if (faults.some(({ reason }) => blocking.includes(reason))) return [...faults, field.invalid('', null, unasked)]
    const answer = expressions.evaluate({ object, old, budget: objectCostMax })
    if (answer.warnings.length > 0) this.#tolerated.set(object, answer.warnings.map(field.fieldErrorText))
    return [...faults, ...answer.faults]
  }
}

const none: readonly string[] = []

/** CEL rules retain their schema, so descriptions are removed to save memory. */
function forgetTexts(schema: JsonSchema): void {
  delete schema.description
  for (const [, part] of partsOf(schema)) forgetTexts(part)
}

function newIdentityFaults(object: ApiObject, old: ApiObject, schema: ObjectSchema): readonly FieldError[] {
  const faults = identityFaults(object, schema)
  return faults.length === 0 || identityFaults(old, schema).length > 0 ? [] : faults
}
