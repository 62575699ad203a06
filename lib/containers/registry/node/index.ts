// A client for OCI registries that only pulls images.

export { checkDigest, digestOf, hashChunks, hashFor } from './digest.js'
export { type RegistryClient, tryEndpoints } from './pull-attempts.js'
export type { Repository } from './repository.js'
