// The client of OCI registries. It only pulls.

export { type Client, fromRegistries } from './attempts.js'
export { checkDigest, digestOf, hashed, hashFor } from './digest.js'
export type { Repository } from './repository.js'
