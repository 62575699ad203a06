// Runs all validation of a custom resource on a write, in upstream's order (registry/customresource/strategy.go).

import { type ObjectRules as Expressions, objectCostMax, rulesOf } from '../../../cel/index.js'
import type { Gates } from '../../../feature-gates/index.js'
import { type ApiObject, type FieldError, field } from '../../../object/index.js'
import { type JsonSchema, subschemasOf } from '../json-schema.js'
import { compileRootSchema, type ObjectSchema } from './compile-crd-schema.js'
import { validateEmbeddedObjects, validateListUniqueness } from './list-and-embedded-validation.js'
import type { CustomScale } from './scale-subresource.js'
import { uncorrelated, validateValue } from './value-validation.js'

type WithStatus = ApiObject & { readonly status?: unknown }

interface CompiledSchema {
  readonly schema: ObjectSchema
  /** The CEL rules, or undefined if the schema has none. */
  readonly expressions: Expressions | undefined
}

/** CEL rules are skipped after these errors, because the rules may depend on values that are missing or invalid. */
const blockingReasons: readonly FieldError['reason'][] = [
  'FieldValueNotSupported',
  'FieldValueRequired',
  'FieldValueTooLong',
  'FieldValueTooMany',
  'FieldValueTypeInvalid'
]
const rulesSkippedMessage =
  'some validation rules were not checked because the object was invalid; correct the existing errors to complete validation'

export class CustomResourceValidator {
  readonly #readJsonSchema: () => JsonSchema | undefined
  readonly #gates: Gates
  readonly #scale: CustomScale | undefined
  /**
   * Rule violations on values that an update did not change. They are reported as warnings and do not reject the write.
   */
  readonly #ratchetedWarnings = new WeakMap<ApiObject, readonly string[]>()
  #compiled: CompiledSchema | undefined

  /** `readJsonSchema` returns the schema from the CRD. It is called once, on first use. */
  constructor(readJsonSchema: () => JsonSchema | undefined, scale: CustomScale | undefined, gates: Gates) {
    this.#gates = gates
    this.#readJsonSchema = readJsonSchema
    this.#scale = scale
  }

  get schema(): ObjectSchema {
    return this.#compiledSchema.schema
  }

  get #compiledSchema(): CompiledSchema {
    if (this.#compiled === undefined) {
      const jsonSchema = this.#readJsonSchema()
      const schema = compileRootSchema(jsonSchema)
      if (jsonSchema !== undefined) removeDescriptions(jsonSchema)
      this.#compiled = { schema, expressions: jsonSchema === undefined ? undefined : rulesOf(jsonSchema, this.#gates) }
    }
    return this.#compiled
  }

  validateCreate(object: ApiObject): readonly FieldError[] {
    const { schema } = this
    const errors = [
      ...validateValue(object, schema, '', uncorrelated, this.#gates),
      ...(this.#scale?.validate(object, true) ?? []),
      ...validateEmbeddedObjects(object, schema, this.#gates),
      ...validateListUniqueness(object, schema)
    ]
    return this.#appendCelErrors(errors, object, undefined)
  }

  /** Schema violations in values that the update did not change are ignored (validation ratcheting). */
  validateUpdate(object: ApiObject, old: ApiObject): readonly FieldError[] {
    const { schema } = this
    const errors = [
      ...validateValue(object, schema, '', old, this.#gates),
      ...(this.#scale?.validate(object, true) ?? []),
      ...validateEmbeddedObjects(object, schema, this.#gates),
      ...newDuplicateErrors(object, old, schema)
    ]
    return this.#appendCelErrors(errors, object, old)
  }

  validateStatusUpdate(object: WithStatus, old: WithStatus): readonly FieldError[] {
    const { schema } = this
    const statusSchema = schema.properties?.status
    const { status } = object
    const errors = [
      ...(statusSchema === undefined || status === undefined
        ? []
        : validateValue(status, statusSchema, 'status', old.status ?? uncorrelated, this.#gates)),
      ...(this.#scale?.validate(object, false) ?? []),
      ...newDuplicateErrors(object, old, schema)
    ]
    return this.#appendCelErrors(errors, object, old)
  }

  /** Returns the warnings for an object that passed validation. */
  warnings(object: ApiObject): readonly string[] {
    return this.#ratchetedWarnings.get(object) ?? noWarnings
  }

  #appendCelErrors(
    errors: readonly FieldError[],
    object: ApiObject,
    old: ApiObject | undefined
  ): readonly FieldError[] {
    const { expressions } = this.#compiledSchema
    if (expressions === undefined) return errors
    if (errors.some(({ reason }) => blockingReasons.includes(reason)))
      return [...errors, field.invalid('', null, rulesSkippedMessage)]
    const result = expressions.evaluate({ object, old, budget: objectCostMax })
    if (result.warnings.length > 0) this.#ratchetedWarnings.set(object, result.warnings.map(field.fieldErrorText))
    return [...errors, ...result.errors]
  }
}

const noWarnings: readonly string[] = []

/** CEL rules retain their schema, so descriptions are removed to save memory. */
function removeDescriptions(schema: JsonSchema): void {
  delete schema.description
  for (const [, subschema] of subschemasOf(schema)) removeDescriptions(subschema)
}

function newDuplicateErrors(object: ApiObject, old: ApiObject, schema: ObjectSchema): readonly FieldError[] {
  const errors = validateListUniqueness(object, schema)
  return errors.length === 0 || validateListUniqueness(old, schema).length > 0 ? [] : errors
}
