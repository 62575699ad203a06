// Parses image indexes, manifests and configurations in the OCI and Docker schema 2 formats.
//
// The results have their declared types regardless of what a registry sent, and every digest is safe to use as a file
// name.

import type { Platform } from './platform.js'

/** The runtime settings of an image. Unspecified fields are empty. */
export interface ImageConfig {
  readonly user: string
  /** Each entry has the form `NAME=value`. */
  readonly env: readonly string[]
  readonly entrypoint: readonly string[]
  readonly cmd: readonly string[]
  readonly workingDir: string
  readonly stopSignal: string
  readonly volumes: readonly string[]
}

/**
 * An OCI content descriptor. Its `urls` field is dropped, because it would let an image make the host fetch any URL.
 */
export interface Descriptor {
  readonly mediaType: string
  readonly digest: string
  readonly size: number
  readonly platform?: Platform
  readonly annotations?: Readonly<Record<string, unknown>>
}

export type Manifest =
  | { readonly kind: 'index'; readonly manifests: readonly Descriptor[] }
  | { readonly kind: 'image'; readonly config: Descriptor; readonly layers: readonly Descriptor[] }

export const manifestBytesMax = 4 << 20
export const configBytesMax = 8 << 20
const layersMax = 512

export const manifestTypes: readonly string[] = [
  'application/vnd.oci.image.index.v1+json',
  'application/vnd.oci.image.manifest.v1+json',
  'application/vnd.docker.distribution.manifest.list.v2+json',
  'application/vnd.docker.distribution.manifest.v2+json'
]
/** Old registries label a configuration as `application/octet-stream`. */
const configType =
  /^application\/(vnd\.oci\.image\.config\.v1\+json|vnd\.docker\.container\.image\.v1\+json|octet-stream)$/
const layerType = /^application\/vnd\.(oci\.image\.layer|docker\.image\.rootfs)\.[\w.]*tar([.+](gzip|zstd))?$/

export const isDigest = (text: unknown): text is string =>
  typeof text === 'string' && /^sha(256:[0-9a-f]{64}|512:[0-9a-f]{128})$/.test(text)

/**
 * Parses an index or a manifest, and tells them apart by their fields because `mediaType` is optional. Index entries
 * that are not manifests are dropped.
 */
export function parseManifest(text: string): Manifest {
  const { schemaversion, manifests, config, layers } = lowerCaseFields(parseJsonObject(text, 'the manifest'))
  if (schemaversion === 1)
    throw new Error('Docker schema 1 manifests are no longer supported: build and push the image again')
  // A document that is both an index and a manifest would give two images the same digest (CVE-2021-41190).
  if (schemaversion !== 2 || Array.isArray(manifests) === (config != null))
    throw new Error('the manifest is neither an index nor an image')
  if (Array.isArray(manifests))
    return {
      kind: 'index',
      manifests: manifests.filter(entry => manifestTypes.includes(entry?.mediaType)).map(parseDescriptor)
    }
  const image = { config: parseDescriptor(config), layers: listOf(layers).map(parseDescriptor) }
  const unsupported = configType.test(image.config.mediaType)
    ? image.layers.find(entry => !layerType.test(entry.mediaType))
    : image.config
  if (unsupported !== undefined)
    throw new Error(`it is not a runnable image: it contains the media type ${JSON.stringify(unsupported.mediaType)}`)
  if (image.config.size > configBytesMax)
    throw new Error(`its configuration is larger than ${configBytesMax >> 20} MiB`)
  return { kind: 'image', ...image }
}

export function parseImageConfig(
  text: string,
  layerCount: number
): { config: ImageConfig; platform: Platform; diffIds: readonly string[] } {
  const document = lowerCaseFields(parseJsonObject(text, 'the image’s configuration'))
  const diffIds = listOf(lowerCaseFields(document.rootfs).diff_ids)
  if (!diffIds.every(isDigest)) throw new Error('the image has a diff_id that is not a digest')
  if (diffIds.length !== layerCount) throw new Error('mismatched image rootfs and manifest layers')
  if (layerCount > layersMax) throw new Error(`it has more than ${layersMax} layers`)
  const { user, env, entrypoint, cmd, workingdir, stopsignal, volumes } = lowerCaseFields(document.config)
  const config = {
    user: textOf(user),
    env: listOf(env).map(textOf),
    entrypoint: listOf(entrypoint).map(textOf),
    cmd: listOf(cmd).map(textOf),
    workingDir: textOf(workingdir),
    stopSignal: textOf(stopsignal),
    volumes: Object.keys(volumes ?? {})
  }
  return { config, platform: platformIn(document), diffIds }
}

function parseDescriptor(value: unknown): Descriptor {
  const { mediatype, digest, size, platform, annotations } = lowerCaseFields(value)
  if (!isDigest(digest)) throw new Error('a descriptor has no SHA-256 or SHA-512 digest')
  if (typeof size !== 'number' || !Number.isSafeInteger(size) || size < 0)
    throw new Error(`the descriptor of ${digest} has no size`)
  return {
    mediaType: textOf(mediatype).slice(0, 255),
    digest,
    size,
    annotations: lowerCaseFields(annotations),
    ...(platform != null && { platform: platformIn(lowerCaseFields(platform)) })
  }
}

const platformIn = ({ os, architecture, variant }: Record<string, unknown>): Platform => ({
  os: textOf(os),
  architecture: textOf(architecture),
  variant: textOf(variant)
})

/** Errors never quote the text, because it may be a secret or the response of a server that is not a registry. */
export function parseJsonObject(text: string, description: string): Record<string, unknown> {
  try {
    const value = JSON.parse(text)
    if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value
  } catch (error) {
    const position = / at position \d+/.exec((error as Error).message)?.[0] ?? ''
    throw new Error(`${description} is not valid JSON${position}`)
  }
  throw new Error(`${description} is not a JSON object`)
}

/** Returns an object's fields with lower-case names, because Go matches JSON fields case-insensitively. */
export const lowerCaseFields = (value: unknown): Record<string, unknown> =>
  Object.fromEntries(
    Object.entries(typeof value === 'object' ? (value ?? {}) : {}).map(([name, field]) => [name.toLowerCase(), field])
  )

function listOf(value: unknown): readonly unknown[] {
  if (value != null && !Array.isArray(value))
    throw new Error('the image metadata has a field that must be a list but is not')
  return value ?? []
}

function textOf(value: unknown): string {
  if (value != null && typeof value !== 'string')
    throw new Error('the image metadata has a field that must be a string but is not')
  return value ?? ''
}
