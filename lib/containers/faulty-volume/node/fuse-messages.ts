// Reads the requests and builds the replies of version 7.31 of the FUSE protocol (include/uapi/linux/fuse.h in Linux).

import type { BigIntStats } from 'node:fs'
import type { constants } from 'node:os'
import { pageBytes, type VolumeSpace } from '../index.js'

export const opcodes = {
  lookup: 1,
  forget: 2,
  getattr: 3,
  setattr: 4,
  readlink: 5,
  symlink: 6,
  mknod: 8,
  mkdir: 9,
  unlink: 10,
  rmdir: 11,
  rename: 12,
  link: 13,
  open: 14,
  read: 15,
  write: 16,
  statfs: 17,
  release: 18,
  fsync: 20,
  init: 26,
  opendir: 27,
  readdir: 28,
  releasedir: 29,
  fsyncdir: 30,
  create: 35,
  interrupt: 36,
  batchForget: 42,
  fallocate: 43,
  rename2: 45
} as const

export const rootId = 1
export const transferBytesMax = 1 << 20
const headerBytes = 40
const nameBytesMax = 255
/** Every change passes through the kernel, so what it has cached stays valid. */
const cacheSeconds = 86_400
const [asyncRead, bigWrites, parallelDirectoryOperations, maxPages] = [1, 1 << 5, 1 << 18, 1 << 22]
const keepCache = 2
/** Without this flag, or before Linux 5.16, every close(2) writes back the file's mapped pages. */
const noFlush = 1 << 5
const nanosPerSecond = 1_000_000_000n

export type ErrorCode = keyof typeof constants.errno

/** Fails the current request. */
export function failWith(code: ErrorCode): never {
  throw Object.assign(new Error(code), { code })
}

/** The body is valid only until the next request is read. Offsets count from its start. */
export class FuseRequest {
  readonly opcode: number
  readonly unique: bigint
  readonly nodeId: number
  readonly uid: number
  readonly gid: number
  readonly threadId: number
  readonly body: Buffer

  constructor(bytes: Buffer) {
    this.opcode = bytes.readUInt32LE(4)
    this.unique = bytes.readBigUInt64LE(8)
    this.nodeId = Number(bytes.readBigUInt64LE(16))
    this.uid = bytes.readUInt32LE(24)
    this.gid = bytes.readUInt32LE(28)
    this.threadId = bytes.readUInt32LE(32)
    this.body = bytes.subarray(headerBytes, bytes.readUInt32LE(0))
  }

  int32(offset: number): number {
    return this.body.readUInt32LE(offset)
  }

  int64(offset: number): number {
    return Number(this.body.readBigInt64LE(offset))
  }

  /** Returns one of the strings that start at `offset`. It is decoded as Latin-1, which preserves any bytes. */
  text(offset: number, index = 0): string {
    return this.body.toString('latin1', offset).split('\0')[index] ?? ''
  }
}

/** Every structure of a reply consists of 64-bit fields followed by 32-bit fields. */
function pack(longs: readonly (number | bigint)[], words: readonly (number | bigint)[] = []): Buffer {
  const bytes = Buffer.allocUnsafe(longs.length * 8 + words.length * 4)
  let at = 0
  for (const long of longs) at = bytes.writeBigInt64LE(BigInt.asIntN(64, BigInt(long)), at)
  for (const word of words) at = bytes.writeUInt32LE(Number(word), at)
  return bytes
}

const zeros = (count: number): number[] => new Array(count).fill(0)

export type Attributes = Pick<
  BigIntStats,
  'ino' | 'size' | 'blocks' | 'atimeNs' | 'mtimeNs' | 'ctimeNs' | 'mode' | 'nlink' | 'uid' | 'gid'
>

function packAttributes({ ino, size, blocks, atimeNs, mtimeNs, ctimeNs, mode, nlink, uid, gid }: Attributes): Buffer {
  const times = [atimeNs, mtimeNs, ctimeNs]
  const nanosOf = (time: bigint): bigint => ((time % nanosPerSecond) + nanosPerSecond) % nanosPerSecond
  const seconds = times.map(time => (time - nanosOf(time)) / nanosPerSecond)
  return pack([ino, size, blocks, ...seconds], [...times.map(nanosOf), mode, nlink, uid, gid, 0, pageBytes, 0])
}

export type FuseReply = readonly Uint8Array[]

/**
 * The kernel's writeback cache stays off, so that a write to a full volume fails at once. The kernel handles locks
 * itself.
 */
export function initReply(request: FuseRequest): FuseReply {
  const flags = request.int32(12) & (asyncRead | bigWrites | parallelDirectoryOperations | maxPages)
  return [pack([], [7, 31, request.int32(8), flags, 0, transferBytesMax, 1, transferBytesMax / pageBytes, ...zeros(8)])]
}

export const attributesReply = (attributes: Attributes): FuseReply => [
  pack([cacheSeconds, 0]),
  packAttributes(attributes)
]

export const entryReply = (id: number, attributes: Attributes): FuseReply => [
  pack([id, 0, cacheSeconds, cacheSeconds, 0]),
  packAttributes(attributes)
]

/** Lets the kernel cache that a name does not exist. */
export const noEntryReply: FuseReply = [pack([0, 0, cacheSeconds, ...zeros(13)])]

export const openReply = (handle = 0): FuseReply => [pack([handle], [keepCache | noFlush, 0])]

/** The notification FUSE_NOTIFY_INVAL_INODE for a whole file, including its header. */
export const invalidation = (id: number): Buffer => Buffer.concat([pack([], [40, 2]), pack([0, id, 0, 0])])

export const writeReply = (bytes: number): FuseReply => [pack([], [bytes, 0])]

export const statfsReply = ({ capacityBytes, freePages, capacityFiles, freeFiles }: VolumeSpace): FuseReply => [
  pack(
    [Math.floor(capacityBytes / pageBytes), freePages, freePages, capacityFiles, freeFiles],
    [pageBytes, nameBytesMax, pageBytes, ...zeros(7)]
  )
]

export const directoryRecord = (name: string, { ino, mode }: Attributes, nextOffset: number): Buffer =>
  Buffer.concat(
    [pack([ino, nextOffset], [name.length, mode >> 12n]), Buffer.from(name, 'latin1')],
    (24 + name.length + 7) & ~7
  )
