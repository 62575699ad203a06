// Lists the Kubernetes releases that a cluster can run as. See docs/contributing/releases.md for how to add one.

/** The supported versions, oldest first. */
export const kubernetesVersions = ['1.34', '1.35', '1.36', '1.37'] as const

export type KubernetesVersion = (typeof kubernetesVersions)[number]

/** Programs that were written for a released kabuki depend on this default. */
export const defaultVersion: KubernetesVersion = '1.34'
export const latestVersion = kubernetesVersions.at(-1) as KubernetesVersion

/** The environment variable that selects the version if no option specifies one. */
export const versionVariable = 'KABUKI_KUBERNETES_VERSION'

export const minorOf = (version: string): number => Number(version.split('.')[1])

/**
 * Parses `1.36`, `v1.36.2`, `1.36.x` or `latest`, ignoring the patch number. For any other version it throws an Error
 * that lists the supported ones.
 */
export function parseVersion(input: unknown): KubernetesVersion {
  const text = String(input).trim().toLowerCase()
  const requested = text === 'latest' ? latestVersion : /^v?(\d+\.\d+)(\.(\d+|x))?$/.exec(text)?.[1]
  const version = kubernetesVersions.find(supported => supported === requested)
  if (version !== undefined) return version
  throw new Error(
    `kabuki does not support Kubernetes ${JSON.stringify(String(input).slice(0, 40))}: choose ${kubernetesVersions.join(', ')} or latest`
  )
}

/** Returns the name of a generated resource, such as `schemas.json`, for a version. */
export const versionedResourceName = (version: KubernetesVersion, name: string): string =>
  version === defaultVersion ? name : `${version}/${name}`
