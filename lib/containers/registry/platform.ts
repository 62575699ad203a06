// Selects the image in an index that this machine can run. Other architectures are not emulated.

import type { Descriptor } from './manifest.js'

/** A platform with Go's names, such as `linux`, `arm64` and `v8`. */
export interface Platform {
  readonly os: string
  readonly architecture: string
  readonly variant: string
}

const goNames = new Map(
  Object.entries({ x64: 'amd64', x86_64: 'amd64', ia32: '386', i386: '386', aarch64: 'arm64', ppc64: 'ppc64le' })
)
/**
 * The variants in order of preference. The most compatible is first, because not every CPU supports the later levels.
 * Unlisted variants come last.
 */
const variants = new Map(
  Object.entries({ amd64: ['', 'v1', 'v2', 'v3'], arm64: ['', 'v8'], arm: ['v7', '', 'v6', 'v5'] })
)
const listedPlatformsMax = 12

/** Converts a value of Node's `process.arch` to a platform. */
export const platformOf = (arch: string): Platform => ({
  os: 'linux',
  architecture: goNames.get(arch) ?? arch,
  variant: ''
})

/** An attestation has the platform `unknown/unknown` or a reference type annotation. */
export const isAttestation = ({ annotations, platform }: Descriptor): boolean =>
  annotations?.['vnd.docker.reference.type'] !== undefined || platform?.os === 'unknown'

/** Returns the best manifest for the host. A manifest without a platform is used only if no other matches. */
export function selectManifest(manifests: readonly Descriptor[], host: Platform): Descriptor {
  const images = manifests.filter(manifest => !isAttestation(manifest))
  const order = variants.get(host.architecture) ?? ['']
  const rank = ({ platform }: Descriptor): number =>
    platform === undefined
      ? order.length + 1
      : order.includes(platform.variant)
        ? order.indexOf(platform.variant)
        : order.length
  const [best] = images
    .filter(manifest => manifest.platform === undefined || canRun(manifest.platform, host))
    .sort((a, b) => rank(a) - rank(b))
  if (best !== undefined) return best
  const others = [
    ...new Set(images.flatMap(manifest => (manifest.platform === undefined ? [] : format(manifest.platform))))
  ].slice(0, listedPlatformsMax)
  throw new Error(
    `no match for platform in manifest: this machine is ${format(host)}, the image is for ${others.join(', ') || 'none'}`
  )
}

export function checkPlatform(platform: Platform, host: Platform): void {
  if (canRun(platform, host)) return
  throw new Error(
    `no match for platform: the image is for ${format(platform)}; build it with --platform ${format(host)}`
  )
}

const canRun = ({ os, architecture }: Platform, host: Platform): boolean =>
  ['', host.os].includes(os) &&
  ['', host.architecture].includes(architecture === 'ppc64' ? architecture : platformOf(architecture).architecture)

const format = ({ os, architecture, variant }: Platform): string =>
  [os, architecture, variant].filter(Boolean).join('/').slice(0, 64)
