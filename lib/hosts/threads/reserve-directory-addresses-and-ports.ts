// Holds what a running cluster owns exclusively: its data directory, loopback addresses and TCP ports. They are freed
// on release or when the process exits. With real containers, a janitor process removes a temporary directory even if
// this process is killed.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { fileURLToPath } from 'node:url'
import { type ControlRequest, controlSocketPath, isControlFolder } from '../../io/control/node/index.js'
import { hasOwnNetwork } from '../../io/network/index.js'
import {
  createProcessGuard,
  makePrivateTempFolder,
  type ProcessGuard,
  skipSyncsIn
} from '../../runtime/platform/index.js'
import { janitorUrl } from './bundle-urls.js'
import { holdDataDir, removeTree } from './data-dir.js'
import { claimFreePort, claimPort } from './free-port.js'
import { type ClaimedAddresses, claimAddresses } from './loopback-ranges.js'
import { type Janitor, startJanitor } from './namespaces/index.js'

export interface HostResourceOptions {
  /** If this is undefined, a temporary directory is used. */
  readonly dataDir: string | undefined
  readonly skipsSyncs: boolean // A temporary directory is never synced.
  readonly cleansUpAfterKill: boolean
  readonly port: number // The first port to try for the API.
  readonly isPortFixed: boolean // If set, no other port is tried.
  readonly pagePort: number | undefined // The first port to try for the dashboard, or undefined for no dashboard.
  /** Exactly these ports must be free, because etcd clients are configured with them. */
  readonly etcdPorts: readonly number[]
  readonly metricsPorts: readonly number[] // These must be free too, because Prometheus is configured with them.
  /** Handles requests on the control socket, from the moment the directory is locked. */
  handleControl(request: ControlRequest): Promise<unknown>
  /**
   * Called after the directory is locked and before anything is written to it. If it throws, a newly created directory
   * is removed again.
   */
  beforeWriting(): Promise<void>
}

type Release = () => unknown

export interface HostResources {
  readonly dataDir: string
  readonly port: number
  readonly pagePort: number | undefined
  readonly addresses: ClaimedAddresses
  /**
   * Returns the log folder and preserves it even in a temporary directory, so that an error message can point the user
   * to it.
   */
  keepLogs(): string
  /**
   * Releases the resources in reverse order, so that the addresses and ports are free by the time the control socket
   * closes.
   */
  release(): Promise<void>
}

/** On failure, this releases everything and throws an error with advice for the user. */
export async function claimHostResources(options: HostResourceOptions): Promise<HostResources> {
  const { port: first, isPortFixed, etcdPorts, metricsPorts } = options
  const releasers: Release[] = []
  const release = async (): Promise<void> => {
    for (const releaseOne of releasers.toReversed()) await releaseOne()
  }
  try {
    const temporary = options.dataDir === undefined ? new TemporaryDirectory() : undefined
    let janitor: Janitor | undefined
    releasers.push(() => janitor?.dismiss())
    const guard = (folder: string): ProcessGuard | undefined => {
      // With real containers, the janitor does this after it has ended them.
      if (!options.cleansUpAfterKill || hasOwnNetwork()) return undefined
      const started = createProcessGuard(folder)
      releasers.unshift(() => started.close())
      return started
    }
    const dataDirGuard = temporary && guard(temporary.path)
    if (temporary !== undefined) releasers.push(() => temporary.remove())
    const dataDir = temporary?.path ?? (options.dataDir as string)
    if (!fs.existsSync(dataDir)) releasers.push(() => removeIfUnused(dataDir).catch(() => undefined))
    releasers.push(await holdDataDir(dataDir, options.handleControl))
    for (const folder of controlFoldersOf(path.resolve(dataDir))) guard(folder)
    if (temporary !== undefined || options.skipsSyncs) releasers.push(skipSyncsIn(dataDir))
    await options.beforeWriting()
    if (hasOwnNetwork()) janitor = await startJanitorFor(path.resolve(dataDir), temporary !== undefined)
    releasers.push(() => janitor?.cleanUp())
    const addresses = await claimAddresses({ dataDir, startAt: Math.random() })
    releasers.push(() => addresses.release())
    const api = isPortFixed ? { port: first, release: await claimFixedPort(first) } : await claimFreePort(first)
    releasers.push(api.release)
    const dashboard = options.pagePort === undefined ? undefined : await claimFreePort(options.pagePort)
    if (dashboard !== undefined) releasers.push(dashboard.release)
    for (const etcdPort of etcdPorts)
      releasers.push(await claimPortOfRange(etcdPort, etcdPorts, "etcd's API needs", '--etcd-port'))
    for (const port of metricsPorts)
      releasers.push(await claimPortOfRange(port, metricsPorts, 'the metrics need', '--metrics-port'))
    const logs = path.resolve(dataDir, 'logs')
    const keepLogs = (): string => {
      fs.mkdirSync(logs, { recursive: true })
      if (temporary !== undefined) temporary.preservedEntry = path.basename(logs)
      dataDirGuard?.dismiss()
      return logs
    }
    return { dataDir: path.resolve(dataDir), port: api.port, pagePort: dashboard?.port, addresses, keepLogs, release }
  } catch (error) {
    await release()
    throw error
  }
}

const controlFoldersOf = (dataDir: string): string[] =>
  [path.dirname(controlSocketPath(dataDir))].filter(folder => folder !== dataDir && isControlFolder(folder))

function startJanitorFor(dataDir: string, isTemporary: boolean): Promise<Janitor> {
  return startJanitor({ dataDir, isTemporary, folders: controlFoldersOf(dataDir), program: fileURLToPath(janitorUrl) })
}

async function claimFixedPort(port: number): Promise<Release> {
  const release = await claimPort(port)
  if (release === undefined) throw new Error(`port ${port} of 127.0.0.1 is taken`)
  return release
}

async function claimPortOfRange(port: number, ports: readonly number[], need: string, flag: string): Promise<Release> {
  const release = port < 65_536 ? await claimPort(port) : undefined
  if (release !== undefined) return release
  const range = ports.length === 1 ? `port ${port}` : `ports ${ports[0]} to ${ports.at(-1)}`
  const reason = port < 65_536 ? `${port} is taken` : 'the highest port is 65535'
  throw new Error(`${need} ${range} of 127.0.0.1, and ${reason}: choose others with ${flag}`)
}

const temporaryDirectories = new Set<TemporaryDirectory>()

/**
 * One `exit` listener serves all directories, because Node warns about more than ten listeners, and tests start many
 * clusters at once.
 */
function removeTemporaryDirectories(): void {
  for (const directory of temporaryDirectories) directory.remove()
}

/** Removed when the process exits, except for the entry named `preservedEntry`. */
class TemporaryDirectory {
  readonly path = makePrivateTempFolder('kabuki-')
  preservedEntry: string | undefined

  constructor() {
    if (temporaryDirectories.add(this).size === 1) process.on('exit', removeTemporaryDirectories)
  }

  remove(): void {
    if (temporaryDirectories.delete(this) && temporaryDirectories.size === 0)
      process.off('exit', removeTemporaryDirectories)
    const toRemove =
      this.preservedEntry === undefined ? [''] : fs.readdirSync(this.path).filter(name => name !== this.preservedEntry)
    for (const name of toRemove) removeTree(path.join(this.path, name))
  }
}

/** A start that is rejected leaves no new directory behind. */
async function removeIfUnused(dataDir: string): Promise<void> {
  const names = await fs.promises.readdir(dataDir)
  if (names.every(name => name === '.gitignore')) await fs.promises.rm(dataDir, { recursive: true })
}
