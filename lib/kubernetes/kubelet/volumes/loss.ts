// VolumeLoss: what a pod is told of data that its volume no longer has. Pure.

import type { PersistentVolume } from '../../kinds/index.js'
import { parseTime } from '../../object/index.js'
import type { OpenedVolume } from '../runtime.js'

interface Mounted {
  readonly name: string // What the pod calls it.
  readonly persistent: PersistentVolume | undefined
  readonly node: string
  readonly startedMs: number // When the kubelet started.
}

const timestampStepMs = 1000

/**
 * Undefined: nothing is known to be lost. After a backup was restored nothing on the node tells of a volume, but its
 * PersistentVolume does: one is made when its first pod comes, so one that is older than the kubelet has most likely been used.
 */
export function volumeLoss(
  { was, missingCount, missing }: OpenedVolume,
  { name, persistent, node, startedMs }: Mounted
): string | undefined {
  const volume = `volume "${persistent?.metadata.name ?? name}"`
  if (missingCount > 0) {
    const paths = `${missing.join(', ')}${missingCount > missing.length ? ` and ${missingCount - missing.length} more` : ''}`
    return `${volume} is damaged or was changed from outside: missing on the disk of ${node}: ${paths}`
  }
  const madeMs = parseTime(persistent?.metadata.creationTimestamp ?? '') ?? startedMs
  if (was === 'there' || (was === 'new' && madeMs + timestampStepMs > startedMs)) return undefined
  return `${volume} is missing on the disk of ${node}, and begins empty: if it had files, they are lost`
}
