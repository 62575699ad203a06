// Applies faults to the requests of one mounted volume: it delays or fails syncs and direct writes, takes away free
// space, and cuts power. The kernel turns fdatasync(2), msync(2), O_SYNC and O_DSYNC into the same request as fsync(2).

import * as fs from 'node:fs'
import type { DiskCondition } from '../../../runtime/actor/index.js'
import { type Random, seededRandom } from '../../../runtime/std/index.js'
import {
  type Corruption,
  listChanges,
  SyncGroups,
  type VolumeChanges,
  type VolumeServerOptions,
  type VolumeSpace
} from '../index.js'
import { corruptFiles } from './corrupt-files.js'
import { FileSystem, isDirectWrite, isMappedWrite } from './file-system.js'
import type { FuseConnection } from './fuse-connection.js'
import { type ErrorCode, type FuseReply, type FuseRequest, initReply, opcodes } from './fuse-messages.js'
import { losePower } from './power-loss.js'
import { hiddenFileId, SyncDetector } from './sync-detector.js'

const changingOpcodes: readonly number[] = [
  ...[opcodes.write, opcodes.setattr, opcodes.fallocate, opcodes.create, opcodes.mknod, opcodes.mkdir],
  ...[opcodes.symlink, opcodes.link, opcodes.unlink, opcodes.rmdir, opcodes.rename, opcodes.rename2]
]
/** How often an idle volume saves what is due, and so empties its trash. */
const tickMs = 1_000

const codeOf = (error: unknown): ErrorCode => (error as { readonly code?: ErrorCode }).code ?? 'EIO'

export class FaultyDisk {
  readonly syncDetector = new SyncDetector(() => this.#files.journal.syncAll())
  readonly #connection: FuseConnection
  readonly #space: VolumeSpace
  readonly #files: FileSystem
  readonly #syncsToHost: boolean
  /** Each function ends the delay of one request. */
  readonly #delayed = new Set<() => void>()
  readonly #syncGroups = new SyncGroups()
  #condition: DiskCondition = {}
  #random: Random | undefined
  #hasPower = true

  constructor(connection: FuseConnection, space: VolumeSpace, { directory, syncsToHost }: VolumeServerOptions) {
    this.#connection = connection
    this.#space = space
    this.#files = new FileSystem(directory, space)
    this.#syncsToHost = syncsToHost
    setInterval(() => this.#hasPower && this.#files.advance(), tickMs)
  }

  get mayHaveMappedWrites(): boolean {
    return this.#files.mappableCount > 0
  }

  /** Only the first seed counts, so that a repeated fault does not repeat its failures. */
  setCondition(condition: DiskCondition, seed?: number): void {
    if (seed !== undefined) this.#random ??= seededRandom(seed)
    this.#condition = condition
    this.#space.isFilled = condition.isFull === true
    if (condition.delayMs === undefined) for (const proceed of this.#delayed) proceed()
  }

  /** Every later request fails, so that the containers save nothing more as they die. */
  cutPower(seed: number): VolumeChanges {
    if (!this.#hasPower) return listChanges([])
    this.#hasPower = false
    this.#files.advance()
    return losePower(this.#files, seededRandom(seed))
  }

  /** Resolves once running programs read the damage. */
  async corrupt(corruption: Corruption, seed: number): Promise<VolumeChanges> {
    if (!this.#hasPower) throw new Error('its node has no power: try again when the pod runs')
    const stale: number[] = []
    try {
      return listChanges(corruptFiles(this.#files, corruption, seededRandom(seed), id => stale.push(id)))
    } finally {
      for (const id of stale) await this.#connection.invalidate(id)
    }
  }

  handle(request: FuseRequest): void {
    switch (request.opcode) {
      case opcodes.init:
        return this.#reply(request, initReply(request))
      case opcodes.interrupt:
        return // A signal does not interrupt a wait for a disk.
      case opcodes.forget:
        return this.#forget(request.nodeId, request.int64(0))
      case opcodes.batchForget:
        for (let index = 0; index < request.int32(0); index++)
          this.#forget(request.int64(8 + 16 * index), request.int64(16 + 16 * index))
        return
      case opcodes.fsync:
      case opcodes.fsyncdir:
        return this.#delaySync(request, (request.int32(8) & 1) !== 0)
      default:
        return this.#attempt(request, () => this.#perform(request))
    }
  }

  #perform(request: FuseRequest): void {
    const hidden = this.syncDetector.handle(request)
    if (hidden !== undefined) return this.#reply(request, hidden)
    const [isDirect, isChange] = [isDirectWrite(request), changingOpcodes.includes(request.opcode)]
    if (isDirect && this.#failsNow()) return this.#reply(request, 'EIO')
    if (isChange) this.#syncGroups.close(request.nodeId)
    const result = this.#files.handle(request)
    const reply = (): void => this.#attempt(request, () => this.#reply(request, result))
    const finish = isDirect ? () => this.#afterDelay(reply) : reply
    if (isChange && !isMappedWrite(request) && !this.#files.journal.isEmpty) this.syncDetector.whenArmed(finish)
    else finish()
  }

  #failsNow(): boolean {
    const { failShare } = this.#condition
    return failShare !== undefined && this.#random !== undefined && this.#random() < failShare
  }

  #delaySync(request: FuseRequest, isDataOnly: boolean): void {
    const { nodeId, threadId } = request
    const sync = (): void => this.#attempt(request, () => this.#sync(request, isDataOnly))
    if (this.#condition.delayMs === undefined || this.#syncGroups.join(nodeId, threadId, performance.now()))
      return sync()
    this.#afterDelay(() => {
      this.#syncGroups.open(nodeId, threadId, performance.now())
      sync()
    })
  }

  #afterDelay(action: () => void): void {
    if (this.#condition.delayMs === undefined) return action()
    const proceed = (): void => {
      clearTimeout(timer)
      this.#delayed.delete(proceed)
      action()
    }
    const timer = setTimeout(proceed, this.#condition.delayMs)
    this.#delayed.add(proceed)
  }

  #sync(request: FuseRequest, isDataOnly: boolean): void {
    if (this.#failsNow()) return this.#reply(request, 'EIO')
    const { inodes, journal } = this.#files
    const inode = inodes.get(request.nodeId)
    if (request.opcode === opcodes.fsyncdir) journal.commit()
    else journal.sync(inode, isDataOnly)
    if (!this.#syncsToHost) return this.#reply(request, [])
    // The table may close its own descriptor while the sync runs.
    const descriptor = fs.openSync(inodes.pathOf(inode), 'r')
    const sync = isDataOnly ? fs.fdatasync : fs.fsync
    sync(descriptor, error => {
      this.#reply(request, error === null ? [] : codeOf(error))
      fs.closeSync(descriptor)
    })
  }

  #forget(id: number, count: number): void {
    if (this.#hasPower && id !== hiddenFileId) this.#files.inodes.dereference(this.#files.inodes.get(id), count)
  }

  #attempt(request: FuseRequest, action: () => void): void {
    if (!this.#hasPower) return this.#reply(request, 'EIO')
    try {
      action()
    } catch (error) {
      this.#reply(request, codeOf(error))
    }
  }

  #reply(request: FuseRequest, result: FuseReply | ErrorCode): void {
    this.#connection.reply(request, result)
  }
}
