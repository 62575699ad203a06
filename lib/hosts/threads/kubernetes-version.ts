// Chooses the Kubernetes version to start: the option, the environment, and then the export or the data directory.

import {
  defaultVersion,
  type KubernetesVersion,
  parseVersion,
  upgradeError,
  versionVariable
} from '../../kubernetes/feature-gates/index.js'
import type { ClusterOptions } from './cluster-options.js'
import { readFacts } from './data-dir.js'

/** Returns undefined if the variable is unset or empty. Throws an Error if it names no version. */
export function versionInEnvironment(): KubernetesVersion | undefined {
  const text = process.env[versionVariable]?.trim()
  try {
    return text ? parseVersion(text) : undefined
  } catch (error) {
    throw new Error(`${versionVariable}: ${(error as Error).message}`)
  }
}

/** This writes nothing. It throws if the data directory cannot be used with the requested version. */
export function versionToStart({
  kubernetesVersion,
  dataDir,
  etcd,
  export: source
}: ClusterOptions): KubernetesVersion {
  const requested = kubernetesVersion ?? versionInEnvironment()
  const metadata = dataDir === undefined ? undefined : readFacts(dataDir)
  if (metadata === undefined || source !== undefined) return requested ?? source?.kubernetesVersion ?? defaultVersion
  const stored = String(metadata.kubernetesVersion ?? defaultVersion)
  // With an external etcd, the data is not in this directory, so the cluster record in etcd decides instead (see
  // `members/membership-record-and-join-rules.ts`).
  const problem = etcd === undefined ? upgradeError(stored, requested ?? stored) : undefined
  if (problem !== undefined) throw new Error(`${dataDir} ${problem}. For a new cluster, choose another --data-dir`)
  return requested ?? parseVersion(stored)
}
