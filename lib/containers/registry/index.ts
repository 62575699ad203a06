// Parses image names, OCI manifests and Docker's configuration files. The registry client is in the `node` folder.

export { parseChallenges } from './auth-challenge.js'
export { credentialsForImage, loginFor, type RegistryCredentials, type RegistryLogin } from './docker-config.js'
export {
  configBytesMax,
  type Descriptor,
  type ImageConfig,
  isDigest,
  manifestBytesMax,
  manifestTypes,
  parseImageConfig,
  parseJsonObject,
  parseManifest
} from './manifest.js'
export { checkPlatform, isAttestation, platformOf, selectManifest } from './platform.js'
export {
  formatImage,
  type ImageReference,
  invalidImageNameMessage,
  parseImage,
  splitRepository,
  standInDigest
} from './reference.js'
