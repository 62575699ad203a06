// `CommandWriter` and `CommandReader` encode a batch of commands as one Raft entry. Each command carries the
// incarnation of the member that proposed it and a sequence number, so that this member can respond to its client.
//
// Two concatenated batches form a valid batch, so a leader can join forwarded proposals without decoding them. There
// are two kinds of record:
// - An incarnation record has opcode 1, the format version and the incarnation ID. It applies to the commands after it,
//   and resets the sequence number to 0.
// - A command record has the opcode with flags, the difference from the previous sequence number, the caller (if
//   flagged as named) and the operands.
//
// A command from an anonymous external client takes no more bytes than an internal one.

import { assert, unreachable } from '../../runtime/std/index.js'
import { anonymous, type Caller } from '../auth/index.js'
import { alarmTypes } from './alarm.js'
import { readAuthChange, readText, writeAuthChange, writeText } from './auth-codec.js'
import { ByteReader, ByteWriter, createKeyCache } from './byte-reader-writer.js'
import {
  type ClearAlarm,
  type Command,
  type Compare,
  compareResults,
  type Op,
  type Put,
  type RaiseAlarm,
  type Txn
} from './command.js'
import { type RangeQuery, sortOrders, sortTargets } from './range-query.js'

/**
 * Version 2 added negative compare operands, nested transactions, sorted and filtered ranges, and alarms. Version 3
 * added callers and auth. Version 4 added packed values.
 */
const formatVersion = 4
const opcodes = {
  incarnation: 1,
  put: 2,
  delete: 3,
  txn: 4,
  compact: 5,
  leaseGrant: 6,
  leaseRevoke: 7,
  leaseCheckpoint: 8,
  range: 9,
  alarm: 10,
  auth: 11
} as const
/** These flags share a byte with the opcode. A command with neither flag is internal. */
const callerFlag = { anonymous: 32, named: 64 } as const
const operationMask = 31
const compareTargets = ['version', 'create', 'mod', 'lease', 'value'] as const
const putFlag = { lease: 1, prevKv: 2, ignoreValue: 4, ignoreLease: 8 } as const
const rangeFlag = { end: 1, revision: 2, limit: 4, keysOnly: 8, countOnly: 16, prevKv: 32, sortAndFilters: 64 } as const
const alarmFlag = { activate: 1, member: 2, alarm: 4 } as const
/** Versions, revisions and lease IDs are never negative, so all negative operands give the same result. */
const compareMin = -1

export class CommandWriter {
  readonly #writer = new ByteWriter()
  readonly #incarnation: string
  #count = 0
  #previousNumber = 0

  /** `incarnation` identifies the incarnation of the proposing member. It must be a binary or ASCII string. */
  constructor(incarnation: string) {
    this.#incarnation = incarnation
  }

  /** The number of commands added since the last `take`. */
  get count(): number {
    return this.#count
  }
  get bytes(): number {
    return this.#writer.length
  }

  /**
   * `number` must not be less than the previous number in the batch. Throws a RangeError, and writes nothing, if a key
   * is not a binary string.
   */
  add(number: number, command: Command, caller?: Caller): void {
    const start = this.#writer.length
    try {
      const flag = caller === undefined ? 0 : caller.user === '' ? callerFlag.anonymous : callerFlag.named
      this.#writeHeader(number, opcodes[command.type] | flag)
      if (caller !== undefined && flag === callerFlag.named) this.#caller(caller)
      this.#body(command)
    } catch (error) {
      this.#writer.truncate(start)
      throw error
    }
    this.#previousNumber = number
    this.#count++
  }

  take(): Uint8Array {
    this.#count = 0
    this.#previousNumber = 0
    return this.#writer.take()
  }

  #writeHeader(number: number, operation: number): void {
    const writer = this.#writer
    if (this.#count === 0) {
      writer.byte(opcodes.incarnation)
      writer.byte(formatVersion)
      writer.key(this.#incarnation)
    }
    assert(number >= this.#previousNumber, 'numbers of commands ascend', { number, before: this.#previousNumber })
    writer.byte(operation)
    writer.number(number - this.#previousNumber)
  }

  #caller({ user, authRevision }: Caller): void {
    writeText(this.#writer, user)
    this.#writer.number(authRevision)
  }

  #body(command: Command): void {
    const writer = this.#writer
    switch (command.type) {
      case 'put':
        this.#put(command)
        break
      case 'delete':
        this.#range(command, command.prevKv === true ? rangeFlag.prevKv : 0)
        break
      case 'txn':
        this.#txn(command)
        break
      case 'compact':
        writer.number(command.revision)
        break
      case 'leaseGrant':
        writer.number(command.id)
        writer.number(command.ttlSeconds)
        break
      case 'leaseRevoke':
        writer.number(command.id)
        break
      case 'leaseCheckpoint':
        writer.number(command.id)
        writer.number(command.remainingTtlSeconds)
        break
      case 'alarm':
        this.#alarm(command)
        break
      case 'auth':
        writeAuthChange(writer, command.change)
        break
      default:
        unreachable(command)
    }
  }

  #txn({ compares, success, failure }: Txn): void {
    this.#writer.number(compares.length)
    for (const compare of compares) this.#compare(compare)
    this.#ops(success)
    this.#ops(failure)
  }

  #alarm({ action, member, alarm }: RaiseAlarm | ClearAlarm): void {
    const writer = this.#writer
    let flags = action === 'activate' ? alarmFlag.activate : 0
    if (member !== undefined) flags |= alarmFlag.member
    if (alarm !== undefined) flags |= alarmFlag.alarm
    writer.byte(flags)
    if (member !== undefined) writer.key(member)
    if (alarm !== undefined) writer.byte(indexOfOrThrow(alarmTypes, alarm))
  }

  #put({ key, value, lease = 0, prevKv, ignoreValue, ignoreLease }: Put): void {
    const writer = this.#writer
    let flags = lease === 0 ? 0 : putFlag.lease
    if (prevKv === true) flags |= putFlag.prevKv
    if (ignoreValue === true) flags |= putFlag.ignoreValue
    if (ignoreLease === true) flags |= putFlag.ignoreLease
    writer.byte(flags)
    writer.key(key)
    writer.value(value)
    if (lease !== 0) writer.number(lease)
  }

  #range(query: RangeQuery, extraFlags: number): void {
    const { key, end, revision = 0, limit = 0, keysOnly, countOnly } = query
    const writer = this.#writer
    const sortAndFilters = extraFlags === 0 ? encodeSortAndFilters(query) : undefined
    let flags = sortAndFilters === undefined ? extraFlags : extraFlags | rangeFlag.sortAndFilters
    if (end !== undefined) flags |= rangeFlag.end
    if (revision !== 0) flags |= rangeFlag.revision
    if (limit !== 0) flags |= rangeFlag.limit
    if (keysOnly === true) flags |= rangeFlag.keysOnly
    if (countOnly === true) flags |= rangeFlag.countOnly
    writer.byte(flags)
    writer.key(key)
    if (end !== undefined) writer.key(end)
    if (revision !== 0) writer.number(revision)
    if (limit !== 0) writer.number(limit)
    if (sortAndFilters !== undefined) for (const number of sortAndFilters) writer.number(number)
  }

  #compare(compare: Compare): void {
    const writer = this.#writer
    writer.byte(
      indexOfOrThrow(compareTargets, compare.target) |
        (indexOfOrThrow(compareResults, compare.result) << 3) |
        (compare.end === undefined ? 0 : 128)
    )
    writer.key(compare.key)
    if (compare.end !== undefined) writer.key(compare.end)
    if (compare.target === 'value') writer.value(compare.value)
    else writer.number(Math.max(compare.number, compareMin) - compareMin)
  }

  #ops(ops: readonly Op[]): void {
    this.#writer.number(ops.length)
    for (const op of ops) {
      this.#writer.byte(opcodes[op.type])
      if (op.type === 'put') this.#put(op)
      else if (op.type === 'txn') this.#txn(op)
      else this.#range(op, op.type === 'delete' && op.prevKv === true ? rangeFlag.prevKv : 0)
    }
  }
}

function indexOfOrThrow<T>(values: readonly T[], value: T): number {
  const index = values.indexOf(value)
  if (index < 0) throw new RangeError(`${String(value)} is none of ${values.join(', ')}`)
  return index
}

function encodeSortAndFilters(query: RangeQuery): readonly number[] | undefined {
  const { sortOrder = 'none', sortTarget = 'key' } = query
  const { minModRevision = 0, maxModRevision = 0, minCreateRevision = 0, maxCreateRevision = 0 } = query
  const sort = indexOfOrThrow(sortOrders, sortOrder) | (indexOfOrThrow(sortTargets, sortTarget) << 2)
  const numbers = [sort, minModRevision, maxModRevision, minCreateRevision, maxCreateRevision]
  return numbers.some(number => number !== 0) ? numbers : undefined
}

/** Decoded values are views into the entry's bytes, until `Keyspace.shrink` replaces them. */
export class CommandReader {
  readonly #recent = createKeyCache()
  #reader = new ByteReader(new Uint8Array(0))
  #compareMin = compareMin
  incarnation = ''
  number = 0
  /** The caller of the last command read, or undefined for an internal command. */
  caller: Caller | undefined

  /** Starts reading a new entry. */
  reset(bytes: Uint8Array): void {
    this.#reader = new ByteReader(bytes, this.#recent)
    this.incarnation = ''
    this.number = 0
  }

  /**
   * Returns the next command, and sets the reader's `incarnation`, `number` and `caller` to match it. Throws if the
   * bytes are malformed.
   */
  next(): Command | undefined {
    const reader = this.#reader
    if (reader.done) return undefined
    let operation = reader.byte()
    while (operation === opcodes.incarnation) {
      const version = reader.byte()
      assert(version > 0 && version <= formatVersion, 'commands are of a format this program reads', {
        version,
        formatVersion
      })
      this.#compareMin = version === 1 ? 0 : compareMin
      this.incarnation = reader.key()
      this.number = 0
      operation = reader.byte()
    }
    this.number += reader.number()
    this.caller = operation > operationMask ? this.#caller(operation & ~operationMask) : undefined
    return this.#command(operation & operationMask)
  }

  #caller(flag: number): Caller {
    if (flag === callerFlag.anonymous) return anonymous
    if (flag !== callerFlag.named) throw new RangeError(`unknown flags ${flag} of a command`)
    return { user: readText(this.#reader), authRevision: this.#reader.number() }
  }

  #command(operation: number): Command {
    const reader = this.#reader
    switch (operation) {
      case opcodes.put:
        return this.#put()
      case opcodes.delete:
        return this.#range('delete') as Command
      case opcodes.txn:
        return this.#txn()
      case opcodes.compact:
        return { type: 'compact', revision: reader.number() }
      case opcodes.leaseGrant:
        return { type: 'leaseGrant', id: reader.number(), ttlSeconds: reader.number() }
      case opcodes.leaseRevoke:
        return { type: 'leaseRevoke', id: reader.number() }
      case opcodes.leaseCheckpoint:
        return { type: 'leaseCheckpoint', id: reader.number(), remainingTtlSeconds: reader.number() }
      case opcodes.alarm:
        return this.#alarm()
      case opcodes.auth:
        return { type: 'auth', change: readAuthChange(reader) }
      default:
        throw new RangeError(`unknown command ${operation}`)
    }
  }

  #txn(): Txn {
    return {
      type: 'txn',
      compares: this.#list(() => this.#compare()),
      success: this.#list(() => this.#op()),
      failure: this.#list(() => this.#op())
    }
  }

  #alarm(): RaiseAlarm | ClearAlarm {
    const reader = this.#reader
    const flags = reader.byte()
    const member = (flags & alarmFlag.member) === 0 ? undefined : reader.key()
    const alarm = (flags & alarmFlag.alarm) === 0 ? undefined : alarmTypes[reader.byte()]
    if ((flags & alarmFlag.activate) === 0) return { type: 'alarm', action: 'deactivate', member, alarm }
    if (member === undefined || alarm === undefined) throw new RangeError('an alarm without a member or a type')
    return { type: 'alarm', action: 'activate', member, alarm }
  }

  #put(): Put {
    const reader = this.#reader
    const flags = reader.byte()
    const key = reader.key()
    const value = reader.view()
    if (flags === 0) return { type: 'put', key, value }
    return {
      type: 'put',
      key,
      value,
      lease: (flags & putFlag.lease) === 0 ? 0 : reader.number(),
      prevKv: (flags & putFlag.prevKv) !== 0,
      ignoreValue: (flags & putFlag.ignoreValue) !== 0,
      ignoreLease: (flags & putFlag.ignoreLease) !== 0
    }
  }

  #range(type: 'range' | 'delete'): Op {
    const reader = this.#reader
    const flags = reader.byte()
    const key = reader.key()
    const end = (flags & rangeFlag.end) === 0 ? undefined : reader.key()
    if (type === 'delete') return { type, key, end, prevKv: (flags & rangeFlag.prevKv) !== 0 }
    const query = {
      type,
      key,
      end,
      revision: (flags & rangeFlag.revision) === 0 ? 0 : reader.number(),
      limit: (flags & rangeFlag.limit) === 0 ? 0 : reader.number(),
      keysOnly: (flags & rangeFlag.keysOnly) !== 0,
      countOnly: (flags & rangeFlag.countOnly) !== 0
    }
    if ((flags & rangeFlag.sortAndFilters) === 0) return query
    const sort = reader.number()
    return {
      ...query,
      sortOrder: sortOrders[sort & 3],
      sortTarget: sortTargets[sort >> 2],
      minModRevision: reader.number(),
      maxModRevision: reader.number(),
      minCreateRevision: reader.number(),
      maxCreateRevision: reader.number()
    }
  }

  #compare(): Compare {
    const reader = this.#reader
    const head = reader.byte()
    const target = compareTargets[head & 7]
    const result = compareResults[(head >> 3) & 7]
    if (target === undefined || result === undefined) throw new RangeError(`unknown compare ${head}`)
    const key = reader.key()
    const end = (head & 128) === 0 ? undefined : reader.key()
    if (target === 'value') return { key, end, result, target, value: reader.view() }
    return { key, end, result, target, number: reader.number() + this.#compareMin }
  }

  #op(): Op {
    const operation = this.#reader.byte()
    if (operation === opcodes.put) return this.#put()
    if (operation === opcodes.delete) return this.#range('delete')
    if (operation === opcodes.range) return this.#range('range')
    if (operation === opcodes.txn) return this.#txn()
    throw new RangeError(`unknown operation ${operation} in a transaction`)
  }

  #list<T>(read: () => T): T[] {
    const items: T[] = []
    for (let remaining = this.#reader.number(); remaining > 0; remaining--) items.push(read())
    return items
  }
}
