// Restores a backup while everything but the store's members keeps running. The members start again in any case, and
// their data stays as it was unless all of it could be replaced.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { runSteps } from '../../../faults/threads/index.js'
import { replaceFile } from '../../../runtime/platform/index.js'
import type { SnapshotContent, StoppedStore } from '../../../store/member/index.js'
import {
  planRestore,
  type RestoreOperation,
  type RestoreSummary,
  type StoreOperator
} from '../../../store/operations/index.js'
import { explainFullDisk, readMembers, writeMember } from '../backup/member-files.js'
import { saveContent } from '../backup/save.js'
import { readBackup, summarizeSnapshot } from '../backup/snapshot-file.js'
import { backupsDirOf, commitRestore, finishRestore, stagingDirOf } from '../backup/staged-restore.js'
import type { FaultDriver } from '../faults/fault-injector-driver.js'
import { volumesMissingFrom } from '../kept-volumes.js'
import type { ResetBaseline, ResettableCluster } from './reset-to-baseline.js'

export interface RestorableCluster extends ResettableCluster {
  baseline: ResetBaseline | undefined
  faults(): Promise<FaultDriver>
}

/** The main thread is busy during each phase. It pauses this long before it, so that callers can learn of the phase. */
const phasePauseMs = 5

export class LiveRestore {
  progress = 'reading the backup'
  readonly #cluster: RestorableCluster
  readonly #operator: StoreOperator
  readonly #operation: RestoreOperation
  #isCommitting = false

  constructor(cluster: RestorableCluster, operator: StoreOperator, operation: RestoreOperation) {
    this.#cluster = cluster
    this.#operator = operator
    this.#operation = operation
  }

  async run(): Promise<RestoreSummary> {
    await this.#cluster.membership?.requireSingleMember('a restore cannot stop the store members of other processes')
    const backup = this.#readBackup()
    const { injector } = await this.#cluster.faults()
    const members = await runSteps(injector.addressesOf('store'))
    const { history } = this.#operator
    const id = history.beginRestore(this.#operation, members)
    const heldMembers = members.filter(member => injector.conditions.parts[member] !== undefined)
    try {
      await runSteps(injector.stopComponents(members, id))
      return { ...(await this.#replaceData(id, members, backup)), heldMembers }
    } catch (cause) {
      const error = this.#isCommitting ? (cause as Error) : explainFullDisk(cause, this.#cluster.dataDir)
      history.failRestore(id, error.message)
      throw error
    } finally {
      finishRestore(this.#cluster.dataDir)
      history.endRestore(id)
      await runSteps(injector.startComponents())
    }
  }

  #readBackup(): SnapshotContent {
    const { backup: name, isFile } = this.#operation
    const backup = isFile === true ? readBackup(name) : this.#operator.backups.read(name)
    if (typeof backup === 'string') throw new Error(backup)
    const { kubernetesVersion } = summarizeSnapshot(backup)
    const running = this.#cluster.config.kubernetesVersion
    if (kubernetesVersion !== running)
      throw new Error(
        `${name} is from Kubernetes ${kubernetesVersion}, and this cluster runs ${running}: restore it without --live, into a new data directory`
      )
    return backup
  }

  async #replaceData(id: string, members: readonly string[], backup: SnapshotContent): Promise<RestoreSummary> {
    const { dataDir, id: clusterId } = this.#cluster
    await this.#enter('saving the present state')
    const present = readMembers(dataDir)
    const saved = await this.#savePresent(present, members)
    const keptVolumes = volumesMissingFrom(dataDir, backup)
    const plan = planRestore({ clusterId, members, present, backup, bump: this.#operation.bumpRevision })
    for (const member of plan.members) {
      await this.#enter(`writing ${member}`)
      writeMember(stagingDirOf(dataDir), member, plan.filesOf(member))
    }
    this.#isCommitting = true
    commitRestore(dataDir)
    if (this.#cluster.baseline !== undefined) this.#cluster.baseline.isOutdated = true
    this.#operator.history.recordRestore({ ...plan.entry, id })
    const { revision, backupRevision } = plan.entry
    return { revision, backupRevision, previousRevision: present.content?.mvcc.revision, keptVolumes, ...saved }
  }

  /** If the members have lost files, the remaining ones are kept too. */
  async #savePresent(
    { content, loss }: StoppedStore,
    members: readonly string[]
  ): Promise<Pick<RestoreSummary, 'previousFile' | 'previousDisks'>> {
    const { dataDir } = this.#cluster
    const folder = backupsDirOf(dataDir)
    const name = path.join(folder, `before-restore-${new Date().toISOString().replaceAll(/[-:]/g, '')}`)
    fs.mkdirSync(folder, { recursive: true, mode: 0o700 })
    if (content !== undefined) await saveContent(`${name}.db`, content)
    const previousFile = content && `${name}.db`
    if (loss === undefined) return { previousFile }
    const copy = `${name}.part`
    for (const member of members) {
      const disk = path.join(dataDir, 'disks', member)
      if (fs.existsSync(disk)) fs.cpSync(disk, path.join(copy, member), { recursive: true })
    }
    if (!fs.existsSync(copy)) return { previousFile }
    replaceFile(copy, name)
    return { previousFile, previousDisks: name }
  }

  async #enter(phase: string): Promise<void> {
    this.progress = phase
    await sleep(phasePauseMs)
  }
}
