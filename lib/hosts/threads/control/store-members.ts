// Finds the members of the store that run in a cluster's threads.

import type { ClusterActors } from '../read-only-cluster-views.js'

const machinesMax = 100
/** This list is built once, because a starting cluster scans it at every readiness check. */
const storeAddresses = Array.from({ length: machinesMax }, (_, at) => `control-${at}/store`)

/** Returns the addresses of the running store members, including any that were added after the cluster started. */
export const runningStoreMembers = ({ runtime }: ClusterActors): string[] =>
  storeAddresses.filter(address => runtime.threadOf(address) !== undefined)
