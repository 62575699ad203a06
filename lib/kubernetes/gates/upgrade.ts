// Upgrade: with which versions stored data may be started. As upstream, it goes forward by one minor version at a time, and never back.

import { kubernetesVersions, minorOf } from './versions.js'

/** The store has this key unless its data is of the default version. So a backup carries its version, however it was made. */
export const versionKey = '/registry/kabuki-version'

/** Returns why data of version `stored` cannot be started as `wanted`, and what to do. The text goes on from the name of the data. */
export function upgradeRefusal(stored: string, wanted: string): string | undefined {
  const step = minorOf(wanted) - minorOf(stored)
  const is = `is from Kubernetes ${stored}`
  if (!kubernetesVersions.some(version => version === stored)) return `${is}, which this kabuki does not support: install a newer kabuki`
  if (step < 0)
    return `${is}, and cannot go back to ${wanted}: start it with --kubernetes-version ${stored}, or restore a backup of ${wanted}`
  if (step <= 1) return undefined
  return `${is}, and cannot skip to ${wanted}: upgrade one version at a time, first with --kubernetes-version 1.${minorOf(stored) + 1}`
}
