// Reads and verifies backup files, and summarizes their contents.

import { createHash } from 'node:crypto'
import * as fs from 'node:fs'
import { defaultVersion, versionKey } from '../../../kubernetes/feature-gates/index.js'
import { openFile } from '../../../runtime/platform/index.js'
import { isSnapshotError, readSnapshotChunks, type SnapshotContent } from '../../../store/member/index.js'

export const backupChunkBytes = 1 << 20
const sha256Bytes = 32
const paddedTo = 512

export function readBackup(file: string): SnapshotContent {
  if (!fs.existsSync(file)) throw new Error(`${file} does not exist`)
  if (!fs.statSync(file).isFile()) throw new Error(`${file} is not a backup from \`kabuki store save\``)
  const content = readSnapshotChunks(readFileChunks(file))
  if (isSnapshotError(content)) throw new Error(`${file} cannot be restored: ${content.reason}`)
  return content
}

export function summarizeSnapshot({ header, mvcc }: SnapshotContent) {
  const found = mvcc.range({ key: '\0', end: '\0', countOnly: true })
  if ('type' in found) throw new Error(found.message)
  const stored = mvcc.range({ key: versionKey })
  const value = 'type' in stored ? undefined : stored.kvs[0]?.value
  const kubernetesVersion: string =
    value === undefined ? defaultVersion : JSON.parse(new TextDecoder().decode(value)).kubernetesVersion
  return { kubernetesVersion, clusterId: header.clusterId, revision: mvcc.revision, keys: found.count }
}

/**
 * Reads a snapshot file in chunks. If the file ends with the SHA-256 that etcdctl appends, that checksum is verified
 * and not yielded.
 */
export function* readFileChunks(file: string): Generator<Uint8Array> {
  using opened = openFile(file, 'r')
  const size = fs.fstatSync(opened.fd).size
  const end = size % paddedTo === sha256Bytes ? size - sha256Bytes : size
  const hash = createHash('sha256')
  for (let offset = 0; offset < end;) {
    const bytes = new Uint8Array(Math.min(backupChunkBytes, end - offset))
    const read = fs.readSync(opened.fd, bytes, 0, bytes.length, offset)
    if (read === 0) throw new Error(`${file} became shorter while it was read`)
    offset += read
    hash.update(bytes.subarray(0, read))
    yield bytes.subarray(0, read)
  }
  if (end === size) return
  const expected = Buffer.alloc(sha256Bytes)
  fs.readSync(opened.fd, expected, 0, sha256Bytes, end)
  if (!hash.digest().equals(expected)) throw new Error(`${file} is damaged: its SHA-256 checksum does not match`)
}
