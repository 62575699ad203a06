// Decides which Kubernetes versions may run on existing stored data. As in upstream, a cluster is upgraded by one minor
// version at a time, and is never downgraded.

import { kubernetesVersions, minorOf } from './supported-versions.js'

/**
 * This key records the Kubernetes version of the data, and is absent for the default version. It is kept in the store
 * so that every kind of backup includes it.
 */
export const versionKey = '/registry/kabuki-version'

/**
 * Returns why data of version `stored` cannot be started as version `requested`, and what to do instead. The caller
 * prefixes the message with the name of the data.
 */
export function upgradeError(stored: string, requested: string): string | undefined {
  const minorDelta = minorOf(requested) - minorOf(stored)
  const prefix = `is from Kubernetes ${stored}`
  if (!kubernetesVersions.some(version => version === stored))
    return `${prefix}, which this kabuki does not support: install a newer kabuki`
  if (minorDelta < 0)
    return `${prefix}, and cannot go back to ${requested}: start it with --kubernetes-version ${stored}, or restore a backup of ${requested}`
  if (minorDelta <= 1) return undefined
  return `${prefix}, and cannot skip to ${requested}: upgrade one version at a time, first with --kubernetes-version 1.${minorOf(stored) + 1}`
}
