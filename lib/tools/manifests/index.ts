// Parses manifests, and decides how they are installed. This folder does no I/O; `node` reads files and runs the
// renderers.

export { type ApplyMethod, applyRequestOf, fallbackAfter } from './apply.js'
export { hasDeletePolicy, inInstallOrder, isInstalled, isTransientHook } from './install-order.js'
export {
  describeRejection,
  errorAt,
  groupByFile,
  inNamespace,
  locationOf,
  type Manifest,
  type ManifestFile,
  type ManifestObject,
  requireName,
  requireObjects,
  withoutServerFields
} from './manifest.js'
export { ObjectLimit, TooManyObjectsError } from './object-limit.js'
export { parseDocuments, parseManifests, toManifests } from './parser.js'
export { referencesOf } from './references.js'
export { apisDefinedBy, servedApis } from './served-apis.js'
export { describeSyntaxError, rejectPlaceholderImage } from './text-mistakes.js'
