// A pure function that builds the warning for a pod whose volume has lost data.

import type { PersistentVolume } from '../../kinds/index.js'
import { parseTime } from '../../object/index.js'
import type { OpenedVolume } from '../container-runtime-interface.js'

interface MountedVolume {
  readonly name: string // The volume's name in the pod spec.
  readonly persistent: PersistentVolume | undefined
  readonly node: string
  readonly startedMs: number // When the kubelet started.
}

const timestampStepMs = 1000

/**
 * Returns undefined if no data is known to be lost. After a backup is restored, the node has no trace of a volume, but
 * its PersistentVolume still exists. A PersistentVolume is created for its first pod, so one that is older than the
 * kubelet has most likely been used.
 */
export function describeDataLoss(
  { was: priorState, missingCount, missing }: OpenedVolume,
  { name, persistent, node, startedMs }: MountedVolume
): string | undefined {
  const volume = `volume "${persistent?.metadata.name ?? name}"`
  if (missingCount > 0) {
    const paths = `${missing.join(', ')}${missingCount > missing.length ? ` and ${missingCount - missing.length} more` : ''}`
    return `${volume} is damaged or was changed from outside: missing on the disk of ${node}: ${paths}`
  }
  const createdMs = parseTime(persistent?.metadata.creationTimestamp ?? '') ?? startedMs
  if (priorState === 'there' || (priorState === 'new' && createdMs + timestampStepMs > startedMs)) return undefined
  return `${volume} is missing on the disk of ${node}, and begins empty: if it had files, they are lost`
}
