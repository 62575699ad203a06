// Implements the disk port (lib/io/disk/protocol.ts) on the real file system, through the owner's journal.

import {
  type Actor,
  type AnyActor,
  type Flow,
  type PortFactory,
  type Rejection,
  reject,
  sleep
} from '../../../runtime/actor/index.js'
import type { PortServices } from '../../../runtime/threads/index.js'
import { isDiskFullError, type Journal } from '../../../runtime/threads/index.js'
import { type DiskProtocol, invalid, ioError, noSpace } from '../index.js'

/** Converts file system errors into the protocol's rejections. */
function catchFileErrors<T>(body: () => T): T | Rejection {
  try {
    return body()
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    if (isDiskFullError(error)) return reject(noSpace, message)
    return reject(code === undefined ? invalid : ioError, message)
  }
}

function* replyAfter<T>(delayMs: number, reply: T): Flow<T> {
  yield* sleep('monotonic', delayMs)
  return reply
}

/**
 * Under a slow-disk fault, the operation runs immediately and only the reply is delayed. This keeps requests in order
 * when the fault heals.
 */
function runOperation<T>(journal: Journal, body: () => T): T | Rejection | Flow<T | Rejection> {
  const delayMs = journal.condition()?.delayMs
  return delayMs === undefined ? catchFileErrors(body) : replyAfter(delayMs, catchFileErrors(body))
}

const createDiskActor = (journal: Journal): Actor<DiskProtocol, void, null> => ({
  name: 'disk',
  init: () => null,
  on: {
    recover: () => runOperation(journal, () => journal.recover()),
    readSegment: (_ctx, _state, { sequence }) => runOperation(journal, () => journal.readSegment(sequence)),
    repair: (_ctx, _state, { sequence, length }) =>
      runOperation(journal, () =>
        journal.repair(sequence, length) ? undefined : reject(invalid, `segment ${sequence} has no place ${length}`)
      ),
    rotate: () => runOperation(journal, () => ({ sequence: journal.rotate() })),
    release: (_ctx, _state, { before }) => runOperation(journal, () => journal.release(before)),
    reserve: (_ctx, _state, { bytes }) => runOperation(journal, () => ({ bytes: journal.reserve(bytes) })),
    writeFile: (_ctx, _state, { name, bytes }) => runOperation(journal, () => journal.writeFile(name, bytes)),
    beginFile: (_ctx, _state, { name }) => runOperation(journal, () => journal.beginFile(name)),
    appendFile: (_ctx, _state, { name, offset, bytes }) =>
      runOperation(journal, () => journal.appendFile(name, offset, bytes)),
    commitFile: (_ctx, _state, { name, length }) => runOperation(journal, () => journal.commitFile(name, length)),
    abandonFile: (_ctx, _state, { name }) => runOperation(journal, () => journal.abandonFile(name)),
    files: () => runOperation(journal, () => ({ files: journal.files() })),
    readFile: (_ctx, _state, { name }) => runOperation(journal, () => journal.readFile(name)),
    readPart: (_ctx, _state, { name, offset, length }) =>
      runOperation(journal, () => journal.readPart(name, offset, length)),
    sync: () => runOperation(journal, () => undefined),
    removeFile: (_ctx, _state, { name }) => runOperation(journal, () => journal.removeFile(name))
  }
})

export const createDiskPort =
  (services: PortServices): PortFactory =>
  owner =>
    createDiskActor(services.journal(owner)) as unknown as AnyActor
