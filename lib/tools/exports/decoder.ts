// Decodes and validates exported objects as the API server of one version would. They bypass that server, so nothing
// else protects the controllers from a damaged one.

import { type GateConfig, type Gates, gatesOf } from '../../kubernetes/feature-gates/index.js'
import { dropGatedFields, type Kind, kindsForGates } from '../../kubernetes/kinds/index.js'
import {
  type ApiObject,
  apiVersionOf,
  createValidators,
  field,
  type Schemas,
  validateMetadata
} from '../../kubernetes/object/index.js'

export class ObjectDecoder {
  readonly #schemas: Schemas
  readonly #validators: ReturnType<typeof createValidators>
  readonly #gates: Gates
  readonly #kindsByName: ReadonlyMap<string, readonly Kind[]>

  constructor(config: GateConfig, schemas: Schemas) {
    this.#schemas = schemas
    this.#validators = createValidators(schemas)
    this.#gates = gatesOf(config)
    this.#kindsByName = Map.groupBy(kindsForGates(this.#gates), ({ kind }) => kind)
  }

  /** An older version of a kind counts as the current one. Returns undefined for a custom resource. */
  kindOf({ apiVersion, kind }: Pick<ApiObject, 'apiVersion' | 'kind'>): Kind | undefined {
    const candidates = this.#kindsByName.get(kind) ?? []
    const group = apiVersion.includes('/') ? apiVersion.split('/')[0] : ''
    return (
      candidates.find(candidate => apiVersionOf(candidate) === apiVersion) ??
      candidates.find(candidate => candidate.group === group || group === 'extensions')
    )
  }

  /**
   * Returns the object as it is stored: with its defaults, and without the fields that the version lacks. It may change
   * the object. It throws if a field has the wrong type.
   */
  decode(kind: Kind, object: ApiObject): ApiObject {
    const checked = this.#validators.get(kind.schemaName)?.(object)
    if (checked?.failure !== undefined) throw new Error(checked.failure.message)
    const decoded = (checked?.object ?? object) as ApiObject
    decoded.apiVersion = apiVersionOf(kind)
    if (kind.namespaced) decoded.metadata.namespace ||= 'default'
    else delete decoded.metadata.namespace
    kind.defaults(decoded)
    dropGatedFields(this.#schemas, this.#gates, kind, decoded)
    return kind.viewOf?.toStored(decoded) ?? decoded
  }

  /** Throws if a decoded object is invalid. */
  validate(object: ApiObject): void {
    const kind = this.kindOf(object) as Kind
    const [error] = [
      ...validateMetadata(object.metadata, {
        namespaced: kind.namespaced,
        gates: this.#gates,
        nameErrors: (name, isPrefix) => kind.validateName(name, isPrefix, object)
      }),
      ...kind.validate(object)
    ]
    if (error !== undefined) throw new Error(field.fieldErrorText(error))
  }
}
