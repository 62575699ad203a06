// openapi: writes the OpenAPI documents of version 2 and 3, as JSON and in protobuf. The build writes those of the kinds that are built in,
// the server those of kinds that come while it runs.

export { type CustomKind, customDocuments, type Machinery, machineryOf, operationsLike, partOfKind } from './custom.js'
export { serve } from './documents.js'
export { type Part, partOfOther } from './joining.js'
export { closure, type Json, type Model, type Models } from './model.js'
export type { Method, Operation } from './operation.js'
export { OpenApiEncoder } from './protobuf.js'
export { buildSwagger } from './version-2.js'
export { buildDocuments, buildIndex, documentOf } from './version-3.js'
