// Decides which Kubernetes versions may run on existing stored data. As in upstream, a cluster is upgraded by one minor
// version at a time, and is never downgraded.

import { kubernetesVersions, minorOf } from './versions.js'

/**
 * This key records the Kubernetes version of the data, and is absent for the default version. It is kept in the store
 * so that every kind of backup includes it.
 */
export const versionKey = '/registry/kabuki-version'

/**
 * Returns why data of version `stored` cannot be started as version `wanted`, and what to do instead. The caller
 * prefixes the message with the name of the data.
 */
export function upgradeRefusal(stored: string, wanted: string): string | undefined {
  const step = minorOf(wanted) - minorOf(stored)
  const is = `is from Kubernetes ${stored}`
  if (!kubernetesVersions.some(version => version === stored)) return `${is}, which this kabuki does not support: install a newer kabuki`
  if (step < 0)
    return `${is}, and cannot go back to ${wanted}: start it with --kubernetes-version ${stored}, or restore a backup of ${wanted}`
  if (step <= 1) return undefined
  return `${is}, and cannot skip to ${wanted}: upgrade one version at a time, first with --kubernetes-version 1.${minorOf(stored) + 1}`
}
