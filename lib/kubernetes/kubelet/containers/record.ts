// ContainerRecord: what a pod keeps to itself of one of its containers: its spec and its back-offs. Others see its ContainerView.

import type { Container, Pod } from '../../kinds/index.js'
import { containersOf } from '../container-view.js'
import type { BackOffEntry } from '../crash-back-off.js'
import type { PullBackOff } from './image-pull.js'

export interface ContainerRecord {
  container: Container // As its pod's spec has it.
  readonly init: boolean
  crashBackOff: BackOffEntry | undefined
  pullBackOff: PullBackOff | undefined
}

/** The pod's spec has changed. True: the container has another image, and what held up the one before does not count. */
export function renewed(record: ContainerRecord, { spec }: Pod): boolean {
  const container = (record.init ? (spec.initContainers ?? []) : spec.containers).find(({ name }) => name === record.container.name)
  const isOther = container !== undefined && container.image !== record.container.image
  if (container !== undefined) record.container = container
  if (!isOther) return false
  record.crashBackOff = undefined
  record.pullBackOff = undefined
  return true
}

/** For each container of the pod that has none yet: some are added while it runs. */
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
  pullBackOff: undefined
})
