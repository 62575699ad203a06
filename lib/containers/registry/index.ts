// Parses image names, OCI manifests and Docker's configuration files. The registry client is in the `node` folder.

export { challengesOf } from './challenge.js'
export { type Credentials, credentialsIn, type Login, loginFor } from './docker-config.js'
export {
  configBytesMax,
  configOf,
  type Descriptor,
  type ImageConfig,
  isDigest,
  manifestBytesMax,
  manifestOf,
  manifestTypes,
  objectIn
} from './manifest.js'
export { checkPlatform, isAttestation, manifestFor, platformOf } from './platform.js'
export { formatImage, type ImageReference, invalidName, parseImage, splitRepository, standInDigest } from './reference.js'
