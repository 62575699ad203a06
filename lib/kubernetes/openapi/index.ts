// Generates OpenAPI v2 and v3 documents in JSON and protobuf. The build generates those of the built-in kinds, and the
// server generates those of custom kinds at run time.

export { type CustomKind, customDocuments, type Machinery, machineryOf, operationsLike, partOfKind } from './custom.js'
export { serve } from './documents.js'
export { type Part, partOfOther } from './joining.js'
export { closure, type Json, type Model, type Models } from './model.js'
export type { Method, Operation } from './operation.js'
export { OpenApiEncoder } from './protobuf.js'
export { buildSwagger } from './version-2.js'
export { buildDocuments, buildIndex, documentOf } from './version-3.js'
