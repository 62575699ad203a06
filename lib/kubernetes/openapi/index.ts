// Generates OpenAPI v2 and v3 documents in JSON and protobuf. The build generates those of the built-in kinds, and the
// server generates those of custom kinds at run time.

export { aggregatedFragmentOf, type SwaggerFragment } from './aggregation.js'
export {
  buildCustomKindTemplate,
  type CustomKind,
  type CustomKindTemplate,
  customDocuments,
  operationsFromTemplate,
  swaggerFragmentOf
} from './custom-kinds.js'
export { type Json, type Model, type Models, reachableModels } from './named-schema-with-descriptions.js'
export type { Method, Operation } from './operation.js'
export { OpenApiEncoder } from './protobuf.js'
export { selectServedOperations } from './shared-by-v2-and-v3.js'
export { buildSwagger } from './version-2.js'
export { buildDocuments, buildIndex, documentOf } from './version-3.js'
