// Restores a backup in a simulated cluster, while everything but the store's members keeps running.

import { runSteps, type SimulatedCluster } from '../../../faults/sim/index.js'
import type { ObjectRecorder } from '../../../observability/history/cluster/index.js'
import { type Flow, machineOf, open, sleep } from '../../../runtime/actor/index.js'
import type { PendingResult, SimVolume } from '../../../runtime/sim/index.js'
import {
  type RestoredMember,
  readStoppedStore,
  type SnapshotContent,
  type StoppedDisk
} from '../../../store/member/index.js'
import {
  planRestore,
  type RestoreOperation,
  type StoreOperationResult,
  type StoreOperator
} from '../../../store/operations/index.js'
import type { StoreRef } from '../../../store/storage/index.js'

/** The members stay down this long, which is about what a small backup takes with etcdutl. */
const downtimeMs = 1_000
const everyKey = { key: '\0', end: '\0' }
const watchWindow = 1_024
const retryMs = 100
const idleMs = 1_000

export class SimulatedRestore {
  readonly #cluster: SimulatedCluster
  readonly #operator: StoreOperator
  readonly #recorder: ObjectRecorder
  #isRunning = false
  #count = 0

  constructor(cluster: SimulatedCluster, operator: StoreOperator, recorder: ObjectRecorder) {
    this.#cluster = cluster
    this.#operator = operator
    this.#recorder = recorder
  }

  perform(operation: RestoreOperation): PendingResult<StoreOperationResult> {
    const backup = this.#isRunning ? 'another restore is running' : this.#operator.backups.read(operation.backup)
    if (typeof backup === 'string') return { done: true, value: { ok: false, error: backup } }
    const { world, injector, placement } = this.#cluster
    const { history } = this.#operator
    const pending: PendingResult<StoreOperationResult> = { done: false, value: undefined }
    const members = placement.addressesOf('store')
    const id = history.beginRestore(operation, members)
    const finish = (): void => {
      const value = this.#replaceData(id, members, backup, operation.bumpRevision)
      history.endRestore(id)
      this.#isRunning = false
      runSteps(injector.startComponents(), () => Object.assign(pending, { done: true, value }))
    }
    this.#isRunning = true
    runSteps(injector.stopComponents(members, id), () => world.at(world.nowMs + downtimeMs, finish))
    return pending
  }

  #replaceData(id: string, members: readonly string[], backup: SnapshotContent, bump: number): StoreOperationResult {
    const { clusterId } = backup.header
    const disks = members.map(member => [member, stoppedDiskOf(this.#volumeOf(member))] as const)
    const present = readStoppedStore(clusterId, this.#founders, disks)
    const plan = planRestore({ clusterId, members, present, backup, bump })
    for (const member of plan.members) writeMember(this.#volumeOf(member), plan.filesOf(member))
    this.#operator.history.recordRestore({ ...plan.entry, id })
    const { revision, backupRevision } = plan.entry
    const all = backup.mvcc.range(everyKey)
    this.#recorder.replaceAll(this.#cluster.world.timeline.nowUs, 'type' in all ? [] : all.kvs, revision)
    const count = ++this.#count
    this.#cluster.ask(() => this.#watchStore(revision, () => this.#count === count))
    return { ok: true, restored: { revision, backupRevision, previousRevision: present.content?.mvcc.revision } }
  }

  get #founders(): readonly string[] {
    const children = this.#cluster.placement.machines.flatMap(machine => machine.children)
    const args = children.find(({ actor }) => actor === 'store')?.args as { readonly members: readonly string[] }
    return args.members
  }

  #volumeOf(member: string): SimVolume {
    return this.#cluster.world.machine(machineOf(member)).disk.volume(member)
  }

  /** The recorder learns of writes from the API servers' watches. After a restore, those miss some. */
  *#watchStore(restoredRevision: number, isCurrent: () => boolean): Flow<void> {
    let revision = restoredRevision
    for (let attempt = 0; isCurrent(); attempt++) {
      const members = this.#cluster.placement.addressesOf('store')
      const member = members[attempt % members.length] as string as StoreRef
      const request = { ...everyKey, startRevision: revision + 1, packed: true }
      const opened = yield* open(member, idleMs, 'watch', request, watchWindow)
      while (opened.ok && isCurrent()) {
        const batch = yield* opened.value.next(idleMs)
        if (batch.kind !== 'items') break
        revision = batch.items.at(-1)?.revision ?? revision
      }
      if (opened.ok) opened.value.close()
      else if (opened.error.code === 'compacted') return
      yield* sleep('monotonic', retryMs)
    }
  }
}

const stoppedDiskOf = (volume: SimVolume): StoppedDisk => ({
  segments: volume.recover().map(({ sequence }) => ({ sequence, bytes: volume.segment(sequence) as Uint8Array })),
  mark: volume.mark,
  readFile: name => {
    const bytes = volume.file(name)
    return bytes === null ? undefined : [bytes]
  }
})

export function writeMember(volume: SimVolume, { fileName, pieces, log }: RestoredMember): void {
  volume.loseFiles('folder')
  volume.begin(fileName)
  for (const piece of pieces) volume.appendTo(fileName, piece)
  const syncFile = volume.commit(fileName)
  const syncLog = volume.append(log.bytes, log.sequence)
  syncFile()
  syncLog()
}
