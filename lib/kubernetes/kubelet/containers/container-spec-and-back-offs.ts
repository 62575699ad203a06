// A `ContainerRecord` is a pod worker's mutable state for one container: its spec and its back-offs. The state that is
// used for planning and for the pod's status is in the `ContainerView`.

import type { Container, Pod } from '../../kinds/index.js'
import { type ContainerView, containersOf } from '../container-state-snapshot.js'
import type { BackOffEntry } from '../crash-back-off.js'
import type { PullBackOff } from './image-pull.js'

export interface ContainerRecord {
  container: Container // The container's entry in the pod spec.
  readonly init: boolean
  crashBackOff: BackOffEntry | undefined
  /** The ID of a first run that a probe has ended. Its restart does not start the back-off. */
  excusedRunId: string | undefined
  /**
   * A run that no relist has shown yet, or whose postStart hook has failed. It is not probed, and the pod's status
   * shows `viewBefore`.
   */
  unseenRun: { readonly id: string; readonly viewBefore: ContainerView } | undefined
  pullBackOff: PullBackOff | undefined
}

/**
 * Updates the record after a change of the pod's spec. If the image changed, it resets the back-offs and returns true.
 */
export function updateRecord(record: ContainerRecord, { spec }: Pod): boolean {
  const container = (record.init ? (spec.initContainers ?? []) : spec.containers).find(
    ({ name }) => name === record.container.name
  )
  const hasNewImage = container !== undefined && container.image !== record.container.image
  if (container !== undefined) record.container = container
  if (!hasNewImage) return false
  record.crashBackOff = undefined
  record.pullBackOff = undefined
  return true
}

/** Adds a record for each container that has none yet. Ephemeral containers can be added while the pod runs. */
export function addRecords(records: Map<string, ContainerRecord>, pod: Pod): void {
  for (const container of containersOf(pod)) {
    const init = pod.spec.initContainers?.includes(container) === true
    if (!records.has(container.name)) records.set(container.name, newRecord(container, init))
  }
}

const newRecord = (container: Container, init: boolean): ContainerRecord => ({
  container,
  init,
  crashBackOff: undefined,
  excusedRunId: undefined,
  unseenRun: undefined,
  pullBackOff: undefined
})
