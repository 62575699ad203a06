// Versions: the releases of Kubernetes that a cluster can be. docs/contributing/releases.md says how to add one.

/** The supported versions, oldest first. */
export const kubernetesVersions = ['1.34', '1.35', '1.36', '1.37'] as const

export type KubernetesVersion = (typeof kubernetesVersions)[number]

/** Programs that were written for a released kabuki depend on this default. */
export const defaultVersion: KubernetesVersion = '1.34'
export const latestVersion = kubernetesVersions.at(-1) as KubernetesVersion

/** The environment variable that chooses the version where no option does. */
export const versionVariable = 'KABUKI_KUBERNETES_VERSION'

export const minorOf = (version: string): number => Number(version.split('.')[1])

/** Reads `1.36`, `v1.36.2`, `1.36.x` or `latest`. kabuki does not tell patch releases apart. Throws an Error that lists the versions. */
export function parseVersion(given: unknown): KubernetesVersion {
  const text = String(given).trim().toLowerCase()
  const named = text === 'latest' ? latestVersion : /^v?(\d+\.\d+)(\.(\d+|x))?$/.exec(text)?.[1]
  const version = kubernetesVersions.find(one => one === named)
  if (version !== undefined) return version
  throw new Error(
    `kabuki does not support Kubernetes ${JSON.stringify(String(given).slice(0, 40))}: choose ${kubernetesVersions.join(', ')} or latest`
  )
}

/** Returns the name of a generated resource, such as `schemas.json`, for a version. */
export const resourceOf = (version: KubernetesVersion, name: string): string => (version === defaultVersion ? name : `${version}/${name}`)
