// Defines the port that reads the schemas and OpenAPI documents which the build generates from upstream's packages.
//
// The files are read-only, shared and large, so actors load them on demand.

import type { PortKind } from '../../runtime/actor/index.js'

export const resourcesPort: PortKind<ResourcesProtocol> = { name: 'resources' }

export interface ResourcesProtocol {
  /** Reads a whole file, such as `schemas.json` or `openapi/v2.json`. Rejects with `not found` or `invalid`. */
  read(file: { readonly name: string }): Uint8Array
}
