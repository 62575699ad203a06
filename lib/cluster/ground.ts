// Holds what a running cluster owns exclusively: its data directory, loopback addresses and ports. They are freed on release or when the
// process exits. A temporary directory is removed even if the process is killed.

import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { fileURLToPath } from 'node:url'
import { type ControlRequest, controlSocketPath, isControlFolder } from '../io/control/node/index.js'
import { hasOwnNetwork } from '../io/network/index.js'
import { type ClaimedAddresses, claimAddresses } from './addresses.js'
import { holdDataDir, removeTree } from './data-dir.js'
import { claimFreePort, claimPort } from './free-port.js'
import { janitorUrl } from './modules.js'
import { type Janitor, startJanitor } from './namespaces/index.js'

export interface GroundOptions {
  /** Undefined: a temporary one. */
  readonly dataDir: string | undefined
  readonly port: number // The first to try for the API.
  readonly isPortFixed: boolean // The only one to try.
  readonly pagePort: number | undefined // The first to try for the page, if there is to be one.
  readonly etcdPorts: readonly number[] // Clients of etcd are told where to look for it: no other ports will do.
  /** What the control socket answers, from the moment the directory is claimed. */
  answer(request: ControlRequest): Promise<unknown>
  /** Called once the directory is claimed, and before anything is written in it. If it throws, a directory that was made for it goes again. */
  beforeWriting(): Promise<void>
}

type Release = () => unknown

export interface Ground {
  readonly dataDir: string
  readonly port: number
  readonly pagePort: number | undefined
  readonly addresses: ClaimedAddresses
  /** Keeps the logs even of a temporary directory, and returns their folder: the user is told to look there. */
  keepLogs(): string
  /** Releases in the reverse order of the claims: once nobody answers for the directory, the rest is free. */
  release(): Promise<void>
}

/** Throws an Error that says what to do, and then holds nothing. */
export async function claimGround(options: GroundOptions): Promise<Ground> {
  const { port: first, isPortFixed, etcdPorts } = options
  const held: Release[] = []
  const release = async (): Promise<void> => {
    for (const one of held.toReversed()) await one()
  }
  try {
    const temporary = options.dataDir === undefined ? new TemporaryDirectory() : undefined
    let janitor: Janitor | undefined
    held.push(() => janitor?.dismiss())
    if (temporary !== undefined) held.push(() => temporary.remove())
    const dataDir = temporary?.path ?? (options.dataDir as string)
    if (!fs.existsSync(dataDir)) held.push(() => fs.promises.rmdir(dataDir).catch(() => undefined)) // Only if it is empty.
    held.push(await holdDataDir(dataDir, options.answer))
    await options.beforeWriting()
    if (hasOwnNetwork()) janitor = await janitorOf(path.resolve(dataDir), temporary !== undefined)
    held.push(() => janitor?.tidy())
    const addresses = await claimAddresses({ dataDir, startAt: Math.random() })
    held.push(() => addresses.release())
    const api = isPortFixed ? { port: first, release: await claimOnly(first) } : await claimFreePort(first)
    held.push(api.release)
    const page = options.pagePort === undefined ? undefined : await claimFreePort(options.pagePort)
    if (page !== undefined) held.push(page.release)
    for (const etcdPort of etcdPorts) held.push(await claimEtcdPort(etcdPort, etcdPorts))
    const logs = path.resolve(dataDir, 'logs')
    const keepLogs = (): string => {
      fs.mkdirSync(logs, { recursive: true })
      if (temporary !== undefined) temporary.kept = path.basename(logs)
      return logs
    }
    return { dataDir: path.resolve(dataDir), port: api.port, pagePort: page?.port, addresses, keepLogs, release }
  } catch (error) {
    await release()
    throw error
  }
}

function janitorOf(dataDir: string, isTemporary: boolean): Promise<Janitor> {
  const folders = [path.dirname(controlSocketPath(dataDir))].filter(folder => folder !== dataDir && isControlFolder(folder))
  return startJanitor({ dataDir, isTemporary, folders, program: fileURLToPath(janitorUrl) })
}

async function claimOnly(port: number): Promise<Release> {
  const release = await claimPort(port)
  if (release === undefined) throw new Error(`port ${port} of 127.0.0.1 is taken`)
  return release
}

async function claimEtcdPort(port: number, ports: readonly number[]): Promise<Release> {
  const release = port < 65_536 ? await claimPort(port) : undefined
  if (release !== undefined) return release
  const range = ports.length === 1 ? `port ${port}` : `ports ${ports[0]} to ${ports.at(-1)}`
  const why = port < 65_536 ? `${port} is taken` : 'the highest port is 65535'
  throw new Error(`etcd's API needs ${range} of 127.0.0.1, and ${why}: choose others with --etcd-port`)
}

const temporaryDirectories = new Set<TemporaryDirectory>()

/** One listener serves all directories: Node warns at the eleventh, and tests start many clusters at once. */
function removeTemporaryDirectories(): void {
  for (const directory of temporaryDirectories) directory.remove()
}

/** Removed when the process exits, except for the entry named `kept`. */
class TemporaryDirectory {
  readonly path = fs.mkdtempSync(path.join(os.tmpdir(), 'kabuki-'))
  kept: string | undefined

  constructor() {
    if (temporaryDirectories.add(this).size === 1) process.on('exit', removeTemporaryDirectories)
  }

  remove(): void {
    if (temporaryDirectories.delete(this) && temporaryDirectories.size === 0) process.off('exit', removeTemporaryDirectories)
    const gone = this.kept === undefined ? [''] : fs.readdirSync(this.path).filter(name => name !== this.kept)
    for (const name of gone) removeTree(path.join(this.path, name))
  }
}
