// Implements the disk port (lib/io/disk/protocol.ts) on the real file system, through the owner's journal.

import { type Actor, type AnyActor, type Flow, type PortFactory, type Refusal, refuse, sleep } from '../../../runtime/actor/index.js'
import type { PortServices } from '../../../runtime/threads/index.js'
import { isFull, type Journal } from '../../../runtime/threads/index.js'
import { type DiskProtocol, invalid, ioError, noSpace } from '../index.js'

/** Converts file system errors into the protocol's rejections. */
function outcomeOf<T>(body: () => T): T | Refusal {
  try {
    return body()
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    if (isFull(error)) return refuse(noSpace, message)
    return refuse(code === undefined ? invalid : ioError, message)
  }
}

function* late<T>(delayMs: number, answer: T): Flow<T> {
  yield* sleep('real', delayMs)
  return answer
}

/**
 * Under a slow-disk fault, the operation runs immediately and only the reply is delayed. This keeps requests in order
 * when the fault heals.
 */
function attempt<T>(journal: Journal, body: () => T): T | Refusal | Flow<T | Refusal> {
  const delayMs = journal.condition()?.delayMs
  return delayMs === undefined ? outcomeOf(body) : late(delayMs, outcomeOf(body))
}

const diskOf = (journal: Journal): Actor<DiskProtocol, void, null> => ({
  name: 'disk',
  init: () => null,
  on: {
    recover: () => attempt(journal, () => journal.recover()),
    readSegment: (_ctx, _state, { sequence }) => attempt(journal, () => journal.readSegment(sequence)),
    repair: (_ctx, _state, { sequence, length }) =>
      attempt(journal, () =>
        journal.repair(sequence, length) ? undefined : refuse(invalid, `segment ${sequence} has no place ${length}`)
      ),
    rotate: () => attempt(journal, () => ({ sequence: journal.rotate() })),
    release: (_ctx, _state, { before }) => attempt(journal, () => journal.release(before)),
    reserve: (_ctx, _state, { bytes }) => attempt(journal, () => ({ bytes: journal.reserve(bytes) })),
    writeFile: (_ctx, _state, { name, bytes }) => attempt(journal, () => journal.writeFile(name, bytes)),
    beginFile: (_ctx, _state, { name }) => attempt(journal, () => journal.beginFile(name)),
    appendFile: (_ctx, _state, { name, offset, bytes }) => attempt(journal, () => journal.appendFile(name, offset, bytes)),
    commitFile: (_ctx, _state, { name, length }) => attempt(journal, () => journal.commitFile(name, length)),
    abandonFile: (_ctx, _state, { name }) => attempt(journal, () => journal.abandonFile(name)),
    files: () => attempt(journal, () => ({ files: journal.files() })),
    readFile: (_ctx, _state, { name }) => attempt(journal, () => journal.readFile(name)),
    readPart: (_ctx, _state, { name, offset, length }) => attempt(journal, () => journal.readPart(name, offset, length)),
    removeFile: (_ctx, _state, { name }) => attempt(journal, () => journal.removeFile(name))
  }
})

export const disk =
  (services: PortServices): PortFactory =>
  owner =>
    diskOf(services.journal(owner)) as unknown as AnyActor
