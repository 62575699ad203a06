// Implements the disk port (lib/io/disk/protocol.ts) for the simulator, on a volume of the simulated machine.

import {
  type Actor,
  type FileChunk,
  type Flow,
  fileChunkBytesMax,
  isFileName,
  type Rejection,
  reject,
  sleep
} from '../../runtime/actor/index.js'
import type { MachineDisk, SimVolume } from '../../runtime/sim/index.js'
import { type DiskProtocol, invalid, ioError, noSpace } from './protocol.js'

type Handlers = Actor<DiskProtocol, void, null>['on']
type JournalMessage = 'recover' | 'readSegment' | 'repair' | 'rotate' | 'release' | 'reserve'

export function createSimulatedDiskPort(disk: MachineDisk, owner: string): Actor<DiskProtocol, void, null> {
  const volume = disk.volume(owner)
  return { name: 'disk', init: () => null, on: { ...journalHandlers(disk, volume), ...fileHandlers(disk, volume) } }
}

const waitForDisk = (disk: MachineDisk): Flow<void> => sleep('monotonic', disk.syncUs() / 1000)

function* syncChange(disk: MachineDisk, makeDurable: () => void): Flow<void | Rejection> {
  yield* waitForDisk(disk)
  if (disk.shouldFailSync()) return reject(ioError, 'input/output error')
  makeDurable()
}

const journalHandlers = (disk: MachineDisk, volume: SimVolume): Pick<Handlers, JournalMessage> => ({
  *recover() {
    yield* waitForDisk(disk)
    return { segments: volume.recover(), files: volume.files(), ...(volume.mark && { mark: volume.mark }) }
  },
  *readSegment(_ctx, _state, { sequence }) {
    yield* waitForDisk(disk)
    return volume.segment(sequence)
  },
  repair(_ctx, _state, { sequence, length }) {
    if (!volume.repair(sequence, length)) return reject(invalid, `segment ${sequence} has no place ${length}`)
    return syncChange(disk, () => {})
  },
  *rotate() {
    const sequence = volume.rotate()
    yield* waitForDisk(disk)
    return { sequence }
  },
  release(_ctx, _state, { before }) {
    volume.release(before)
    return syncChange(disk, () => {})
  },
  *reserve(_ctx, _state, { bytes }) {
    yield* waitForDisk(disk)
    if (disk.shouldFailSync()) return reject(ioError, 'input/output error')
    const extraBytes = bytes - volume.reservedBytes
    if (extraBytes > 0 && disk.fits(extraBytes)) volume.reserve(bytes)
    return { bytes: Math.min(bytes, volume.reservedBytes) }
  }
})

const fileHandlers = (disk: MachineDisk, volume: SimVolume): Omit<Handlers, JournalMessage> => ({
  writeFile(_ctx, _state, { name, bytes }) {
    if (!isFileName(name)) return reject(invalid, `${name} is not the name of a file`)
    if (!disk.fits(bytes.length)) return reject(noSpace, 'no space left on device')
    return syncChange(disk, volume.write(name, bytes))
  },
  beginFile(_ctx, _state, { name }) {
    if (!isFileName(name)) return reject(invalid, `${name} is not the name of a file`)
    volume.begin(name)
    return syncChange(disk, () => {})
  },
  appendFile(_ctx, _state, { name, offset, bytes }) {
    if (volume.partialFileBytes(name) !== offset)
      return reject(invalid, `${name} was not begun, or does not end at ${offset}`)
    if (bytes.length > fileChunkBytesMax) return reject(invalid, `a part of ${bytes.length} bytes is too large`)
    if (!disk.fits(bytes.length)) return reject(noSpace, 'no space left on device')
    volume.appendTo(name, bytes)
    return syncChange(disk, () => {})
  },
  commitFile(_ctx, _state, { name, length }) {
    if (volume.partialFileBytes(name) !== length)
      return reject(invalid, `${name} was not begun, or is not of ${length} bytes`)
    return syncChange(disk, volume.commit(name))
  },
  *abandonFile(_ctx, _state, { name }) {
    volume.abandon(name)
    yield* waitForDisk(disk)
  },
  files: () => ({ files: volume.files() }),
  *readFile(_ctx, _state, { name }) {
    yield* waitForDisk(disk)
    return volume.file(name)
  },
  readPart(_ctx, _state, { name, offset, length }) {
    if (length > fileChunkBytesMax) return reject(invalid, `a part of ${length} bytes is too large`)
    return readPart(disk, volume, name, offset, length)
  },
  sync: () => waitForDisk(disk),
  removeFile(_ctx, _state, { name }) {
    return syncChange(disk, volume.write(name, undefined))
  }
})

function* readPart(
  disk: MachineDisk,
  volume: SimVolume,
  name: string,
  offset: number,
  length: number
): Flow<FileChunk | null> {
  yield* waitForDisk(disk)
  const file = volume.file(name)
  return file === null ? null : { bytes: file.slice(offset, offset + length), fileBytes: file.length }
}
