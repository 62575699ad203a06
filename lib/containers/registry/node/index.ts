// A client for OCI registries that only pulls images.

export { type Client, fromRegistries } from './attempts.js'
export { checkDigest, digestOf, hashed, hashFor } from './digest.js'
export type { Repository } from './repository.js'
