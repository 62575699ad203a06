// registry: what the OCI specifications and Docker's files say of images and where they are. The client is in `node`.

export type { Credentials } from './docker-config.js'
export type { ImageConfig } from './manifest.js'
export { formatImage, type ImageReference, invalidName, parseImage, standInDigest } from './reference.js'
