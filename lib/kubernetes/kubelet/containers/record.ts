// Cell: what the worker of a pod keeps of one of its containers for itself; what others look at is its ContainerView.

import type { Container, Pod } from '../../kinds/index.js'
import type { BackOffEntry } from './crash-back-off.js'
import type { PullBackOff } from './image-pull.js'
import { containersOf } from './view.js'

export interface ContainerRecord {
  container: Container // As its pod's spec has it.
  readonly init: boolean
  crashBackOff: BackOffEntry | undefined
  pullBackOff: PullBackOff | undefined
}

/** The pod's spec has changed. True: the container has another image, and what held up the one before does not count. */
export function renewed(cell: ContainerRecord, { spec }: Pod): boolean {
  const container = (cell.init ? (spec.initContainers ?? []) : spec.containers).find(({ name }) => name === cell.container.name)
  const isOther = container !== undefined && container.image !== cell.container.image
  if (container !== undefined) cell.container = container
  if (!isOther) return false
  cell.crashBackOff = undefined
  cell.pullBackOff = undefined
  return true
}

/** For each container of the pod that has none yet: some are added while it runs. */
export function addRecords(cells: Map<string, ContainerRecord>, pod: Pod): void {
  for (const container of containersOf(pod)) {
    const init = pod.spec.initContainers?.includes(container) === true
    if (!cells.has(container.name)) cells.set(container.name, newRecord(container, init))
  }
}

const newRecord = (container: Container, init: boolean): ContainerRecord => ({
  container,
  init,
  crashBackOff: undefined,
  pullBackOff: undefined
})
