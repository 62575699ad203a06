// The structural schema of an API type, which is generated at build time from upstream's packages.
//
// References use upstream's model name (`io.k8s.api.core.v1.PodSpec`) and are resolved through `Schemas`. A schema is
// therefore small plain data, even for recursive types.

export interface Schema {
  readonly type?: 'object' | 'array' | 'string' | 'integer' | 'number' | 'boolean'
  /** One of int32, int64, double, byte, date-time, date-time-micro, duration, quantity and int-or-string. */
  readonly format?: string
  readonly ref?: string
  readonly properties?: Readonly<Record<string, Schema>>
  readonly additionalProperties?: Schema
  readonly items?: Schema
  readonly required?: readonly string[]
  readonly enum?: readonly string[]
  readonly patchStrategy?: readonly ('merge' | 'retainKeys' | 'replace')[]
  readonly patchMergeKey?: string
  readonly listType?: 'atomic' | 'set' | 'map'
  readonly listMapKeys?: readonly string[]
  readonly intOrString?: true
  readonly preserveUnknownFields?: true
  /** Whether server-side apply replaces this struct or map as a whole, or merges it field by field (the default). */
  readonly mapType?: 'atomic' | 'granular'
  /** The value of the field when it is absent. List map keys can depend on it, as with ServicePort.protocol. */
  readonly default?: unknown
  /** Upstream never writes this field's empty value ('', 0, false, [] or {}), so empty and absent are equivalent. */
  readonly omitEmpty?: true
  /** Upstream's Go type, such as `v1.PullPolicy`, if it differs from the JSON type. It appears in error messages. */
  readonly goType?: string
  /** The zero values (`''`, `0`, `false`, `{}` or `null`) that Go writes for unset fields that it never omits. */
  readonly zeros?: Readonly<Record<string, unknown>>
}

export interface Schemas {
  /** Returns the schema of the named model, or undefined if upstream has no such model. */
  get(name: string): Schema | undefined
}
