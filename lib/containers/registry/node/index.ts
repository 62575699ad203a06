// A client for OCI registries that only pulls images.

export { type RegistryClient, tryEndpoints } from './attempts.js'
export { checkDigest, digestOf, hashChunks, hashFor } from './digest.js'
export type { Repository } from './repository.js'
