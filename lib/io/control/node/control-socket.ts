// The control socket, through which commands reach a running cluster. It carries newline-delimited JSON, lives in the
// data directory and is accessible only to its owner. The main thread serves it, so it works while the apiserver is
// down.

import * as fs from 'node:fs'
import type * as net from 'node:net'
import * as os from 'node:os'
import * as path from 'node:path'
import {
  fitsSocketPath,
  hasUnixSockets,
  listenOnLocalSocket,
  removeLocalSocket,
  temporarySocketPath
} from '../../../runtime/platform/index.js'
import { type TimeoutCode, timeoutCodeOf } from '../../../runtime/std/index.js'

export interface ControlRequest {
  readonly method: string
  readonly params: unknown
}
export type ControlReply =
  { readonly result: unknown } | { readonly error: string; readonly code?: TimeoutCode | undefined }

const requestBytesMax = 1 << 20
const connectionsMax = 640 // Each pending call of a probe holds a connection.
const idleTimeoutMs = 10 * 60_000
const folderPrefix = 'kabuki-control-'

const defaultSocketPath = (dataDir: string): string => path.join(path.resolve(dataDir), 'control.sock')
const needsLink = (socket: string): boolean => hasUnixSockets && !fitsSocketPath(socket)

/**
 * Returns the path of the socket, which is normally in the data directory. If that path is too long for a socket, a
 * running cluster puts a symlink there, and its target is returned. Without the symlink, no cluster runs, and this
 * returns a path at which nothing can listen.
 */
export function controlSocketPath(dataDir: string): string {
  const defaultPath = defaultSocketPath(dataDir)
  const linked = readSocketLink(defaultPath)
  if (linked !== undefined) return linked
  if (!needsLink(defaultPath) || (fs.existsSync(defaultPath) && fs.lstatSync(defaultPath).isFile())) return defaultPath
  return path.join(os.devNull, 'control.sock')
}

/** Returns whether this is a temporary folder that was created only to hold a control socket. */
export const isControlFolder = (folder: string): boolean => path.basename(folder).startsWith(folderPrefix)

function readSocketLink(defaultPath: string): string | undefined {
  try {
    const link = fs.lstatSync(defaultPath)
    if (!link.isSymbolicLink()) return undefined
    const target = fs.readlinkSync(defaultPath)
    const folder = path.dirname(target)
    // Check the owner, because a reboot removes the folder and any user could then create one with the same name.
    return isControlFolder(folder) && fs.lstatSync(folder).uid === link.uid ? target : undefined
  } catch {
    return undefined
  }
}

/**
 * Like `serveControl`, but for the socket of a data directory. If that path is too long, the socket goes in a temporary
 * folder with an unpredictable name.
 */
export async function serveControlInDataDir(
  dataDir: string,
  handle: Parameters<typeof serveControl>[1]
): Promise<() => Promise<void>> {
  const defaultPath = defaultSocketPath(dataDir)
  if (!needsLink(defaultPath)) return serveControl(defaultPath, handle)
  const pattern = path.dirname(temporarySocketPath(`${folderPrefix}XXXXXX/control.sock`))
  const socket = path.join(fs.mkdtempSync(pattern.slice(0, -'XXXXXX'.length)), 'control.sock')
  try {
    fs.symlinkSync(socket, defaultPath)
  } catch {
    fs.rmdirSync(path.dirname(socket))
    return serveControl(defaultPath, handle)
  }
  const close = await serveControl(socket, handle)
  return () => {
    // After this, another cluster may take over the data directory.
    if (readSocketLink(defaultPath) === socket) removeControlSocket(dataDir)
    else fs.rmSync(path.dirname(socket), { recursive: true, force: true })
    return close()
  }
}

/** Removes the socket, along with its symlink and temporary folder if it has them. */
export function removeControlSocket(dataDir: string): void {
  const [defaultPath, socket] = [defaultSocketPath(dataDir), controlSocketPath(dataDir)]
  const linked = readSocketLink(defaultPath)
  removeLocalSocket(socket)
  if (linked !== undefined) fs.rmdirSync(path.dirname(linked))
  if (fs.lstatSync(defaultPath, { throwIfNoEntry: false }) !== undefined) fs.unlinkSync(defaultPath)
}

/**
 * Serves requests until it is closed. Open connections do not delay closing. A handler's error becomes the reply's
 * `error`.
 */
export async function serveControl(
  socketPath: string,
  handle: (request: ControlRequest) => Promise<unknown>
): Promise<() => Promise<void>> {
  const connections = new Set<net.Socket>()
  const accept = (connection: net.Socket): void => {
    connections.add(connection)
    connection.on('close', () => connections.delete(connection))
    connection.setTimeout(idleTimeoutMs, () => connection.destroy())
    connection.on('error', () => connection.destroy())
    let received = ''
    connection.setEncoding('utf8')
    connection.on('data', (chunk: string) => {
      received += chunk
      if (received.length > requestBytesMax) return connection.destroy()
      for (let end = received.indexOf('\n'); end >= 0; end = received.indexOf('\n')) {
        const line = received.slice(0, end)
        received = received.slice(end + 1)
        void reply(line, handle).then(text => connection.writable && connection.write(text))
      }
    })
  }
  const close = await listenOnLocalSocket(socketPath, accept, { connectionsMax })
  return () => {
    const closed = close()
    // Flush the responses that were already written. Clients that are still waiting see the connection close.
    for (const connection of connections) connection.destroySoon()
    return closed
  }
}

async function reply(line: string, handle: (request: ControlRequest) => Promise<unknown>): Promise<string> {
  let response: ControlReply
  try {
    const { method, params } = JSON.parse(line) as ControlRequest
    response = { result: (await handle({ method, params })) ?? null }
  } catch (error) {
    response = { error: error instanceof Error ? error.message : String(error), code: timeoutCodeOf(error) }
  }
  return `${JSON.stringify(response)}\n`
}
