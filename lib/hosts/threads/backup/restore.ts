// Creates the data directory of a new cluster from a backup. It never touches a directory that holds a cluster, and an
// unfinished restore is never mistaken for one.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { nanoid } from 'nanoid'
import { upgradeError } from '../../../kubernetes/feature-gates/index.js'
import { Journal, markFileOf, syncedBytes } from '../../../runtime/threads/index.js'
import {
  createRestoredMember,
  isSnapshotError,
  readSnapshotChunks,
  type SnapshotContent
} from '../../../store/member/index.js'
import { holdDataDir, writeFacts } from '../data-dir.js'
import { initialMembersOf } from '../read-cluster-metadata.js'
import { latestWriteMsOf } from './latest-time.js'
import { backupChunkBytes, readFileChunks, summarizeSnapshot } from './snapshot-file.js'

type Mvcc = SnapshotContent['mvcc']

export async function restoreBackup(file: string, dataDir: string, stores: number, onProgress: (text: string) => void) {
  const existing = ['cluster.json', 'disks', 'marks'].find(name => fs.existsSync(path.join(dataDir, name)))
  if (existing !== undefined)
    throw new Error(`${dataDir} already holds a cluster (${existing}): choose a new or empty directory`)
  if (!fs.statSync(file).isFile()) throw new Error(`${file} is not a backup from \`kabuki store save\``)
  const content = readSnapshotChunks(readFileChunks(file))
  if (isSnapshotError(content)) throw new Error(`${file} cannot be restored: ${content.reason}`)
  const { clusterId: from, revision, keys, kubernetesVersion } = summarizeSnapshot(content)
  const problem = upgradeError(kubernetesVersion, kubernetesVersion)
  if (problem !== undefined) throw new Error(`${file} ${problem}`)
  onProgress(`read revision ${revision}, ${keys} keys`)
  const release = await holdDataDir(dataDir, async () => ({ pid: process.pid }))
  const clusterId = nanoid(12)
  const members = initialMembersOf(stores)
  for (const member of members) {
    writeMember(dataDir, member, createRestoredMember(clusterId, members, member, content.mvcc))
    onProgress(`wrote ${member}`)
  }
  const addresses = addressesOf(content.mvcc)
  if (addresses !== undefined)
    fs.writeFileSync(path.join(dataDir, 'addresses.json'), `${JSON.stringify(addresses)}\n`, { mode: 0o600 })
  const clusterMs = latestWriteMsOf(content.mvcc)
  // Write the metadata last, because the directory does not count as a cluster without it.
  writeFacts(dataDir, { id: clusterId, clockOffsetMs: 0, clusterMs, stores, kubernetesVersion })
  await release()
  return { dataDir: path.resolve(dataDir), clusterId, stores, revision, keys, from, kubernetesVersion }
}

function writeMember(
  dataDir: string,
  member: string,
  { fileName, pieces, log }: ReturnType<typeof createRestoredMember>
): void {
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

/**
 * Finds the loopback ranges that the backup's objects use: 127.P.0.0/16 for pods and 127.S.0.0/16 for Services. The new
 * cluster claims the same ranges if they are free, because a Service never changes its address. Returns undefined if
 * the backup has no such objects, in which case any ranges will do.
 */
function addressesOf(mvcc: Mvcc): { readonly podOctet: number; readonly serviceOctet: number } | undefined {
  const podOctet = octetOf(mvcc, '/registry/minions/', /"podCIDR":"127\.(\d+)\./)
  const serviceOctet = octetOf(mvcc, '/registry/services/specs/default/kubernetes', /"clusterIP":"127\.(\d+)\./)
  return podOctet === undefined || serviceOctet === undefined ? undefined : { podOctet, serviceOctet }
}

function octetOf(mvcc: Mvcc, from: string, pattern: RegExp): number | undefined {
  const found = mvcc.range({ key: from, end: `${from}\xff`, limit: 1 })
  if ('type' in found || found.kvs[0] === undefined) return undefined
  const octet = pattern.exec(new TextDecoder().decode(found.kvs[0].value))?.[1]
  return octet === undefined ? undefined : Number(octet)
}
