// Reads and writes the files of store members that do not run.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { nonEmptyJournalMark } from '../../../runtime/actor/index.js'
import { isDiskFullError, Journal, markFileOf, readMark, syncedBytes } from '../../../runtime/threads/index.js'
import {
  type RestoredMember,
  readStoppedStore,
  type StoppedDisk,
  type StoppedStore
} from '../../../store/member/index.js'
import { readStoredCluster } from '../read-cluster-metadata.js'
import { backupChunkBytes, readFileChunks } from './snapshot-file.js'

export function readMembers(dataDir: string, onRead: (member: string) => void = () => undefined): StoppedStore {
  const { facts, founders, knownMembers } = readStoredCluster(dataDir)
  if (knownMembers.length === 0) throw new Error(`${dataDir} has no cluster with a store of its own`)
  function* disks(): Generator<readonly [string, StoppedDisk]> {
    for (const member of knownMembers) {
      yield [member, stoppedDisk(dataDir, member)]
      onRead(member)
    }
  }
  return readStoppedStore(facts.id, founders, disks())
}

function stoppedDisk(dataDir: string, member: string): StoppedDisk {
  const directory = path.join(dataDir, 'disks', member)
  function* segments(): Generator<{ sequence: number; bytes: Uint8Array }> {
    for (const name of fs.existsSync(directory) ? fs.readdirSync(directory).sort() : []) {
      const sequence = /^segment-(\d{8})$/.exec(name)?.[1]
      if (sequence !== undefined)
        yield { sequence: Number(sequence), bytes: new Uint8Array(fs.readFileSync(path.join(directory, name))) }
    }
  }
  const readFile = (name: string): Iterable<Uint8Array> | undefined => {
    const file = path.join(directory, name)
    return fs.existsSync(file) ? readFileChunks(file) : undefined
  }
  return { segments: segments(), mark: readMark(markFileOf(dataDir, member)) ?? nonEmptyJournalMark, readFile }
}

export function writeMember(dataDir: string, member: string, { fileName, pieces, log }: RestoredMember): void {
  const journal = new Journal(
    path.join(dataDir, 'disks', member),
    new SharedArrayBuffer(syncedBytes),
    markFileOf(dataDir, member)
  )
  journal.beginFile(fileName)
  let offset = 0
  for (const piece of pieces) {
    for (let at = 0; at < piece.length; at += backupChunkBytes) {
      const chunk = piece.subarray(at, at + backupChunkBytes)
      journal.appendFile(fileName, offset, chunk)
      offset += chunk.length
    }
  }
  journal.commitFile(fileName, offset)
  journal.append(log.bytes, log.sequence)
  journal.close()
}

/** Words the error of a restore that has changed nothing. Errors other than a full disk are returned as they are. */
export function explainFullDisk(cause: unknown, dataDir: string): Error {
  if (!isDiskFullError(cause)) return cause as Error
  return new Error(`the disk of ${dataDir} is full, so nothing was restored: free some space and try again`, { cause })
}
