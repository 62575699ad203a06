// Maps the elements of OpenAPI v2 and v3 documents to the fields of protobuf messages.
//
// The numbers and names are those of google/gnostic-models (openapiv2/OpenAPIv2.proto, openapiv3/OpenAPIv3.proto). Only
// the elements that Kubernetes documents use are covered, and the encoder throws on any other element.

/**
 * A scalar (`string`, `bool`, `int64` or `double`), `any` for a value that is stored as YAML, or the name of a message.
 * The prefix `[]` makes it a list.
 */
export type ProtoFieldType = string

export type ProtoField = readonly [number: number, type: ProtoFieldType]

/** How a value of the document becomes a message. */
export type MessageMapping =
  /** An object with fixed keys. Keys that start with `x-` go into the field with the number `extensions`. */
  | { readonly keys: Readonly<Record<string, ProtoField>>; readonly extensions?: number }
  /** An object with arbitrary keys, which becomes a list of name and value pairs in the given field. */
  | { readonly named: ProtoField; readonly extensions?: number }
  /** A oneof, which uses the first field whose predicate accepts the value. If none does, the message is empty. */
  | { readonly oneOf: readonly (readonly [...ProtoField, (value: DocumentValue) => boolean])[] }

/** A value of the document, as it is passed to a oneof predicate. */
export type DocumentValue = unknown

export type MessageMappings = Readonly<Record<string, MessageMapping>>

const wrapper = (number: number, type: ProtoFieldType): MessageMapping => ({ oneOf: [[number, type, () => true]] })
const orReference = (type: ProtoFieldType, reference: ProtoFieldType): MessageMapping => ({
  oneOf: [
    [2, reference, value => typeof value === 'object' && value !== null && '$ref' in value],
    [1, type, () => true]
  ]
})
const isIn =
  (location: string) =>
  (value: DocumentValue): boolean =>
    (value as { readonly in?: string }).in === location
const isA =
  (type: string) =>
  (value: DocumentValue): boolean =>
    typeof value === type

const info: MessageMapping = { keys: { title: [1, 'string'], version: [2, 'string'] } }
const securityRequirement: MessageMapping = { named: [1, 'StringArray'] }
const strings = wrapper(1, '[]string')
const externalDocs: MessageMapping = { keys: { description: [1, 'string'], url: [2, 'string'] } }

const parameterOfV2 = {
  required: [1, 'bool'],
  in: [2, 'string'],
  description: [3, 'string'],
  name: [4, 'string']
} as const

export const openApiV2: MessageMappings = {
  Document: {
    keys: {
      swagger: [1, 'string'],
      info: [2, 'Info'],
      paths: [8, 'Paths'],
      definitions: [9, 'Definitions'],
      security: [12, '[]SecurityRequirement'],
      securityDefinitions: [13, 'SecurityDefinitions']
    },
    extensions: 16
  },
  Info: info,
  Paths: { named: [2, 'PathItem'], extensions: 1 },
  PathItem: {
    keys: {
      get: [2, 'Operation'],
      put: [3, 'Operation'],
      post: [4, 'Operation'],
      delete: [5, 'Operation'],
      options: [6, 'Operation'],
      head: [7, 'Operation'],
      patch: [8, 'Operation'],
      parameters: [9, '[]ParametersItem']
    },
    extensions: 10
  },
  Operation: {
    keys: {
      tags: [1, '[]string'],
      summary: [2, 'string'],
      description: [3, 'string'],
      operationId: [5, 'string'],
      produces: [6, '[]string'],
      consumes: [7, '[]string'],
      parameters: [8, '[]ParametersItem'],
      responses: [9, 'Responses'],
      schemes: [10, '[]string'],
      deprecated: [11, 'bool']
    },
    extensions: 13
  },
  ParametersItem: orReference('Parameter', 'JsonReference'),
  JsonReference: { keys: { $ref: [1, 'string'], description: [2, 'string'] } },
  Parameter: {
    oneOf: [
      [1, 'BodyParameter', isIn('body')],
      [2, 'NonBodyParameter', () => true]
    ]
  },
  BodyParameter: {
    keys: {
      description: [1, 'string'],
      name: [2, 'string'],
      in: [3, 'string'],
      required: [4, 'bool'],
      schema: [5, 'Schema']
    },
    extensions: 6
  },
  NonBodyParameter: {
    oneOf: [
      [1, 'PlainParameter', isIn('header')],
      [3, 'QueryParameter', isIn('query')],
      [4, 'PlainParameter', isIn('path')]
    ]
  },
  // HeaderParameterSubSchema and PathParameterSubSchema have the same fields.
  PlainParameter: { keys: { ...parameterOfV2, type: [5, 'string'], uniqueItems: [19, 'bool'] }, extensions: 22 },
  QueryParameter: { keys: { ...parameterOfV2, type: [6, 'string'], uniqueItems: [20, 'bool'] }, extensions: 23 },
  Responses: { named: [1, 'ResponseValue'], extensions: 2 },
  ResponseValue: orReference('Response', 'JsonReference'),
  Response: { keys: { description: [1, 'string'], schema: [2, 'SchemaItem'] }, extensions: 5 },
  SchemaItem: wrapper(1, 'Schema'),
  Definitions: { named: [1, 'Schema'] },
  Properties: { named: [1, 'Schema'] },
  Schema: {
    keys: {
      $ref: [1, 'string'],
      format: [2, 'string'],
      title: [3, 'string'],
      description: [4, 'string'],
      default: [5, 'any'],
      multipleOf: [6, 'double'],
      maximum: [7, 'double'],
      exclusiveMaximum: [8, 'bool'],
      minimum: [9, 'double'],
      exclusiveMinimum: [10, 'bool'],
      maxLength: [11, 'int64'],
      minLength: [12, 'int64'],
      pattern: [13, 'string'],
      maxItems: [14, 'int64'],
      minItems: [15, 'int64'],
      uniqueItems: [16, 'bool'],
      maxProperties: [17, 'int64'],
      minProperties: [18, 'int64'],
      required: [19, '[]string'],
      enum: [20, '[]any'],
      additionalProperties: [21, 'AdditionalProperties'],
      type: [22, 'TypeItem'],
      items: [23, 'ItemsItem'],
      allOf: [24, '[]Schema'],
      properties: [25, 'Properties'],
      externalDocs: [29, 'ExternalDocs'],
      example: [30, 'any']
    },
    extensions: 31
  },
  ExternalDocs: externalDocs,
  AdditionalProperties: {
    oneOf: [
      [1, 'Schema', isA('object')],
      [2, 'bool', isA('boolean')]
    ]
  },
  TypeItem: strings,
  ItemsItem: wrapper(1, '[]Schema'),
  SecurityDefinitions: { named: [1, 'SecurityDefinition'] },
  SecurityDefinition: wrapper(2, 'ApiKeySecurity'),
  ApiKeySecurity: {
    keys: { type: [1, 'string'], name: [2, 'string'], in: [3, 'string'], description: [4, 'string'] },
    extensions: 5
  },
  SecurityRequirement: securityRequirement,
  StringArray: strings
}

export const openApiV3: MessageMappings = {
  Document: {
    keys: {
      openapi: [1, 'string'],
      info: [2, 'Info'],
      paths: [4, 'Paths'],
      components: [5, 'Components'],
      security: [6, '[]SecurityRequirement']
    },
    extensions: 9
  },
  Info: { keys: { title: [1, 'string'], description: [2, 'string'], version: [6, 'string'] } },
  Paths: { named: [1, 'PathItem'], extensions: 2 },
  PathItem: {
    keys: {
      get: [4, 'Operation'],
      put: [5, 'Operation'],
      post: [6, 'Operation'],
      delete: [7, 'Operation'],
      options: [8, 'Operation'],
      head: [9, 'Operation'],
      patch: [10, 'Operation'],
      parameters: [13, '[]ParameterOrReference']
    },
    extensions: 14
  },
  Operation: {
    keys: {
      tags: [1, '[]string'],
      summary: [2, 'string'],
      description: [3, 'string'],
      operationId: [5, 'string'],
      parameters: [6, '[]ParameterOrReference'],
      requestBody: [7, 'RequestBodyOrReference'],
      responses: [8, 'Responses'],
      deprecated: [10, 'bool']
    },
    extensions: 13
  },
  Reference: { keys: { $ref: [1, 'string'], summary: [2, 'string'], description: [3, 'string'] } },
  ParameterOrReference: orReference('Parameter', 'Reference'),
  Parameter: {
    keys: {
      name: [1, 'string'],
      in: [2, 'string'],
      description: [3, 'string'],
      required: [4, 'bool'],
      schema: [10, 'SchemaOrReference']
    },
    extensions: 14
  },
  RequestBodyOrReference: orReference('RequestBody', 'Reference'),
  RequestBody: {
    keys: { description: [1, 'string'], content: [2, 'MediaTypes'], required: [3, 'bool'] },
    extensions: 4
  },
  MediaTypes: { named: [1, 'MediaType'] },
  MediaType: { keys: { schema: [1, 'SchemaOrReference'] }, extensions: 5 },
  Responses: { named: [2, 'ResponseOrReference'], extensions: 3 },
  ResponseOrReference: orReference('Response', 'Reference'),
  Response: { keys: { description: [1, 'string'], content: [3, 'MediaTypes'] }, extensions: 5 },
  Components: { keys: { schemas: [1, 'Schemas'], securitySchemes: [7, 'SecuritySchemes'] }, extensions: 10 },
  Schemas: { named: [1, 'SchemaOrReference'] },
  SchemaOrReference: orReference('Schema', 'Reference'),
  Schema: {
    keys: {
      nullable: [1, 'bool'],
      externalDocs: [6, 'ExternalDocs'],
      example: [7, 'any'],
      title: [9, 'string'],
      multipleOf: [10, 'double'],
      maximum: [11, 'double'],
      exclusiveMaximum: [12, 'bool'],
      minimum: [13, 'double'],
      exclusiveMinimum: [14, 'bool'],
      maxLength: [15, 'int64'],
      minLength: [16, 'int64'],
      pattern: [17, 'string'],
      maxItems: [18, 'int64'],
      minItems: [19, 'int64'],
      uniqueItems: [20, 'bool'],
      maxProperties: [21, 'int64'],
      minProperties: [22, 'int64'],
      required: [23, '[]string'],
      enum: [24, '[]any'],
      type: [25, 'string'],
      allOf: [26, '[]SchemaOrReference'],
      oneOf: [27, '[]SchemaOrReference'],
      anyOf: [28, '[]SchemaOrReference'],
      not: [29, 'Schema'],
      items: [30, 'ItemsItem'],
      properties: [31, 'Schemas'],
      additionalProperties: [32, 'AdditionalProperties'],
      default: [33, 'DefaultType'],
      description: [34, 'string'],
      format: [35, 'string']
    },
    extensions: 36
  },
  ExternalDocs: externalDocs,
  ItemsItem: wrapper(1, '[]SchemaOrReference'),
  AdditionalProperties: {
    oneOf: [
      [1, 'SchemaOrReference', isA('object')],
      [2, 'bool', isA('boolean')]
    ]
  },
  // This message cannot hold objects or lists. Upstream also encodes `default: {}` as an empty message.
  DefaultType: {
    oneOf: [
      [1, 'double', isA('number')],
      [2, 'bool', isA('boolean')],
      [3, 'string', isA('string')]
    ]
  },
  SecuritySchemes: { named: [1, 'SecuritySchemeOrReference'] },
  SecuritySchemeOrReference: orReference('SecurityScheme', 'Reference'),
  SecurityScheme: {
    keys: { type: [1, 'string'], description: [2, 'string'], name: [3, 'string'], in: [4, 'string'] },
    extensions: 9
  },
  SecurityRequirement: securityRequirement,
  StringArray: strings
}
