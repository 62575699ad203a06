// Creates the data directory of a new cluster from a backup. It never touches a directory that holds a cluster, and an
// unfinished restore is never mistaken for one.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { nanoid } from 'nanoid'
import { upgradeError } from '../../../kubernetes/feature-gates/index.js'
import {
  bumpRevision,
  createRestoredMember,
  headerOfNewCluster,
  type SnapshotContent
} from '../../../store/member/index.js'
import { holdDataDir, writeFacts } from '../data-dir.js'
import { initialMembersOf } from '../read-cluster-metadata.js'
import { latestWriteMsOf } from './latest-time.js'
import { explainFullDisk, writeMember } from './member-files.js'
import { readBackup, summarizeSnapshot } from './snapshot-file.js'

type Mvcc = SnapshotContent['mvcc']

interface RestoreOptions {
  readonly dataDir: string
  readonly stores: number
  readonly bump: number
  onProgress(text: string): void
}

interface NewCluster {
  readonly id: string
  readonly kubernetesVersion: string
  readonly mvcc: Mvcc
}

const clusterEntries = ['cluster.json', 'disks', 'marks']

export async function restoreBackup(file: string, options: RestoreOptions) {
  const { dataDir, stores, bump, onProgress } = options
  requireNoCluster(dataDir)
  const content = readBackup(file)
  bumpRevision(content.mvcc, bump)
  const { clusterId: from, revision, keys, kubernetesVersion } = summarizeSnapshot(content)
  const problem = upgradeError(kubernetesVersion, kubernetesVersion)
  if (problem !== undefined) throw new Error(`${file} ${problem}`)
  onProgress(`read revision ${revision}, ${keys} keys`)
  const release = await holdDataDir(dataDir, async () => ({ pid: process.pid }))
  const clusterId = nanoid(12)
  try {
    requireNoCluster(dataDir) // One may have been created while the backup was read.
    writeOrLeaveNothing(dataDir, () => writeCluster({ id: clusterId, kubernetesVersion, mvcc: content.mvcc }, options))
  } finally {
    await release()
  }
  return { dataDir: path.resolve(dataDir), clusterId, stores, revision, keys, from, kubernetesVersion }
}

function requireNoCluster(dataDir: string): void {
  const existing = clusterEntries.find(name => fs.existsSync(path.join(dataDir, name)))
  if (existing !== undefined)
    throw new Error(
      `${dataDir} already holds a cluster (${existing}): choose a new or empty directory, or restore under the running cluster with --live`
    )
}

/** What a failed attempt left behind would make the next one look like a restore over a cluster. */
export function writeOrLeaveNothing(dataDir: string, write: () => void): void {
  try {
    write()
  } catch (error) {
    for (const name of clusterEntries) fs.rmSync(path.join(dataDir, name), { recursive: true, force: true })
    throw explainFullDisk(error, dataDir)
  }
}

function writeCluster(
  { id, kubernetesVersion, mvcc }: NewCluster,
  { dataDir, stores, onProgress }: RestoreOptions
): void {
  const members = initialMembersOf(stores)
  for (const member of members) {
    writeMember(dataDir, member, createRestoredMember(headerOfNewCluster(id, members), member, mvcc))
    onProgress(`wrote ${member}`)
  }
  const addresses = addressesOf(mvcc)
  if (addresses !== undefined)
    fs.writeFileSync(path.join(dataDir, 'addresses.json'), `${JSON.stringify(addresses)}\n`, { mode: 0o600 })
  // Write the metadata last, because the directory does not count as a cluster without it.
  writeFacts(dataDir, { id, clockOffsetMs: 0, clusterMs: latestWriteMsOf(mvcc), stores, kubernetesVersion })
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
