// The `store-size` benchmark measures how long a member takes to start with a long log or with many keys, and how much
// memory a key uses. It also compares zero-filling log segments in advance with overwriting old segments
// (docs/reference/store.md).

import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { ClusterRuntime } from '../lib/hosts/threads/index.js'
import type { Ref } from '../lib/runtime/actor/index.js'
import { Journal, syncedBytes } from '../lib/runtime/threads/index.js'
import {
  createRestoredMember,
  encodeSnapshot,
  headerOfNewCluster,
  type StoreMemberProtocol
} from '../lib/store/member/index.js'
import { CommandWriter, Mvcc } from '../lib/store/mvcc/index.js'
import { type WalEntry, WalWriter } from '../lib/store/wal/index.js'
import type { Measurement, Scenario } from './scenario.js'

const clusterId = 'bench'
const member = 'control-0/store' as string as Ref<StoreMemberProtocol>
const logBytes = 1 << 30
/** The store takes snapshots at this interval. Here the older segments are kept, as if deleting them had failed. */
const snapshotEveryBytes = 32 << 20
const putsPerEntry = 64
const entriesPerSave = 64
const valueBytes = 256
const hotKeys = 10_000
const largeKeyCount = 1_000_000
const appendBytes = 16 << 10
const appends = 2000
const chunkBytes = 1 << 20
const startTimeoutMs = 120_000
const askTimeoutMs = 1000

export const storeSize: Scenario = {
  name: 'store-size',
  description: `a member that begins over 1 GiB of log, and over ${largeKeyCount} keys of ${valueBytes} bytes`,
  targets: [{ measurement: 'start over 1 GiB of log', at: 'most', value: 10 }],
  run: async () => [await measureStartWithLongLog(), ...(await measureStartWithManyKeys()), measureZeroFilling()]
}

async function withTempDirectory<T>(body: (dataDir: string) => Promise<T>): Promise<T> {
  const dataDir = fs.mkdtempSync(path.join(os.tmpdir(), 'kabuki-bench-'))
  try {
    return await body(dataDir)
  } finally {
    fs.rmSync(dataDir, { recursive: true, force: true })
  }
}

const journalOf = (dataDir: string): Journal =>
  new Journal(path.join(dataDir, 'disks', member), new SharedArrayBuffer(syncedBytes))

function writeFile(journal: Journal, name: string, pieces: Iterable<Uint8Array>): number {
  journal.beginFile(name)
  let offset = 0
  for (const piece of pieces) {
    for (let at = 0; at < piece.length; at += chunkBytes) {
      const chunk = piece.subarray(at, at + chunkBytes)
      journal.appendFile(name, offset, chunk)
      offset += chunk.length
    }
  }
  journal.commitFile(name, offset)
  return offset
}

const measureStartWithLongLog = (): Promise<Measurement> =>
  withTempDirectory(async dataDir => {
    writeLog(journalOf(dataDir))
    const { seconds, cpuSeconds } = await measureStartup(dataDir)
    return { name: 'start over 1 GiB of log', unit: 's', value: seconds, also: { cpuSeconds } }
  })

function writeLog(journal: Journal): void {
  const wal = new WalWriter({ clusterId, memberId: member })
  const commands = new CommandWriter('bench')
  const state = new Mvcc()
  const entries: WalEntry[] = []
  let written = 0
  let bytesSinceSnapshot = 0
  for (let index = 1, key = 0; written < logBytes; index++) {
    for (let i = 0; i < putsPerEntry; i++, key++) {
      const value = new Uint8Array(valueBytes).fill(key)
      commands.add(key + 1, {
        type: 'txn',
        compares: [],
        success: [{ type: 'put', key: `key-${key % hotKeys}`, value }],
        failure: []
      })
    }
    if (index % 300 === 0) commands.add(key + 1, { type: 'compact', revision: state.revision })
    const data = commands.take()
    state.applyEntry(data)
    entries.push({ index, term: 1, kind: 'normal', data })
    if (entries.length < entriesPerSave) continue
    const save = wal.encode({ entries: entries.splice(0), hardState: { term: 1, vote: null, commit: index } })
    journal.append(save.bytes, save.sequence)
    written += save.bytes.length
    bytesSinceSnapshot += save.bytes.length
    if (bytesSinceSnapshot < snapshotEveryBytes) continue
    bytesSinceSnapshot = 0
    const fileName = `snapshot-${String(index).padStart(16, '0')}`
    const membership = { voters: [member], learners: [], removed: [] }
    writeFile(journal, fileName, encodeSnapshot({ clusterId, index, term: 1, membership }, state))
    const snapshotRecord = wal.encode({ snapshot: { index, term: 1, fileName } })
    journal.append(snapshotRecord.bytes, snapshotRecord.sequence)
  }
  journal.close()
}

function collectGarbage(): void {
  setFlagsFromString('--expose-gc')
  ;(runInNewContext('gc') as () => void)()
}

const measureStartWithManyKeys = (): Promise<Measurement[]> =>
  withTempDirectory(async dataDir => {
    collectGarbage()
    const before = process.memoryUsage()
    const state = new Mvcc()
    for (let i = 0; i < largeKeyCount; i++) {
      const value = new Uint8Array(valueBytes).fill(i)
      state.apply({
        type: 'txn',
        compares: [],
        success: [{ type: 'put', key: `/registry/configmaps/default/key-${i}`, value }],
        failure: []
      })
    }
    state.apply({ type: 'compact', revision: state.revision })
    collectGarbage()
    const after = process.memoryUsage()
    const bytes = after.heapUsed + after.arrayBuffers - before.heapUsed - before.arrayBuffers
    const { pieces, fileName, log } = createRestoredMember(headerOfNewCluster(clusterId, [member]), member, state)
    const journal = journalOf(dataDir)
    const fileBytes = writeFile(journal, fileName, pieces)
    journal.append(log.bytes, log.sequence)
    journal.close()
    const { seconds, cpuSeconds } = await measureStartup(dataDir)
    return [
      {
        name: 'memory of a key',
        unit: 'bytes',
        value: bytes / largeKeyCount,
        also: { fileMegabytes: fileBytes / 1e6 }
      },
      { name: `start over ${largeKeyCount} keys`, unit: 's', value: seconds, also: { cpuSeconds } }
    ]
  })

/** Measures the time until the member has recovered, become leader and served a read. */
async function measureStartup(dataDir: string): Promise<{ seconds: number; cpuSeconds: number }> {
  const bundle = new URL('../bundle/', import.meta.url)
  const runtime = await ClusterRuntime.start({
    dataDir,
    heapBudgetBytes: 4 * 2 ** 30,
    catalogUrl: new URL('./store-load.js', import.meta.url).href,
    workerUrl: () => new URL('thread-store.cjs', bundle).href
  })
  try {
    const cpu = process.cpuUsage()
    const startedMs = performance.now()
    await runtime.startActor(member, 'store', { clusterId, members: [member] }, member)
    for (;;) {
      const reply = await runtime.call(member, askTimeoutMs, 'revision')
      if (reply.ok) break
      if (performance.now() - startedMs > startTimeoutMs) throw new Error(`it did not begin: ${reply.error.detail}`)
    }
    const { user, system } = process.cpuUsage(cpu)
    return { seconds: (performance.now() - startedMs) / 1000, cpuSeconds: (user + system) / 1e6 }
  } finally {
    await runtime.stop()
  }
}

/** Compares the CPU time of a synced append to a zero-filled segment with that of overwriting an existing segment. */
function measureZeroFilling(): Measurement {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'kabuki-bench-'))
  try {
    const bytes = new Uint8Array(appendBytes).fill(7)
    const cpuOf = (body: () => void): number => {
      const before = process.cpuUsage()
      body()
      const { user, system } = process.cpuUsage(before)
      return (user + system) / appends
    }
    const journal = new Journal(directory, new SharedArrayBuffer(syncedBytes))
    const ours = cpuOf(() => {
      for (let i = 0; i < appends; i++) journal.append(bytes)
    })
    journal.close()
    const descriptor = fs.openSync(path.join(directory, 'segment-00000001'), 'r+')
    const peer = cpuOf(() => {
      for (let i = 0; i < appends; i++) {
        fs.writeSync(descriptor, bytes, 0, bytes.length, i * appendBytes)
        fs.fdatasyncSync(descriptor)
      }
    })
    fs.closeSync(descriptor)
    return { name: 'zero-filling ahead, an append of 16 KiB', unit: 'µs of processor', value: ours, peer }
  } finally {
    fs.rmSync(directory, { recursive: true, force: true })
  }
}
