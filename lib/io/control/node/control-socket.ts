// Control socket: how commands reach a running cluster: newline-delimited JSON over a local socket in the data
// directory, readable by its owner only. It is the main thread's own, and works while the apiserver is down.

import { createHash } from 'node:crypto'
import * as fs from 'node:fs'
import * as net from 'node:net'
import * as os from 'node:os'
import * as path from 'node:path'

export interface ControlRequest {
  readonly method: string
  readonly params: unknown
}
export type ControlReply = { readonly result: unknown } | { readonly error: string }

const requestBytesMax = 1 << 20
const connectionsMax = 640 // Each unfinished call of a probe holds one.
const socketPathMax = 100 // The system's own limit is about 107 bytes.
const idleTimeoutMs = 10 * 60_000
const folderPrefix = 'kabuki-control-'

const besideOf = (dataDir: string): string => path.join(path.resolve(dataDir), 'control.sock')
const fits = (socket: string): boolean => Buffer.byteLength(socket) <= socketPathMax
const inTemporary = (name: string): string => path.join(fits(path.join(os.tmpdir(), name)) ? os.tmpdir() : '/tmp', name)

/**
 * The socket is in the data directory. If that path is too long for a socket, a link is there while the cluster runs, and this returns its
 * target. Without the link, it returns the name that earlier releases used, unless another user has put something there.
 */
export function controlSocketPath(dataDir: string): string {
  const beside = besideOf(dataDir)
  const linked = linkedFrom(beside)
  if (linked !== undefined) return linked
  if (fits(beside)) return beside
  const named = inTemporary(`kabuki-${createHash('sha256').update(beside).digest('hex').slice(0, 16)}.sock`)
  const owner = fs.lstatSync(named, { throwIfNoEntry: false })?.uid
  return owner === undefined || owner === process.getuid?.() ? named : path.join(os.devNull, 'control.sock')
}

/** Whether it was made for the socket of a long path, and holds nothing else. */
export const isControlFolder = (folder: string): boolean => path.basename(folder).startsWith(folderPrefix)

function linkedFrom(beside: string): string | undefined {
  try {
    const target = fs.readlinkSync(beside)
    const folder = path.dirname(target)
    // After a restart of the machine the folder is gone, and anybody may have made one of its name.
    return isControlFolder(folder) && fs.lstatSync(folder).uid === fs.lstatSync(beside).uid ? target : undefined
  } catch {
    return undefined
  }
}

/** As `serveControl`, at the socket of a data directory. One that cannot be beside the data gets a folder that nobody else can foresee. */
export async function serveControlOf(dataDir: string, handle: Parameters<typeof serveControl>[1]): Promise<() => Promise<void>> {
  const beside = besideOf(dataDir)
  if (fits(beside)) return serveControl(beside, handle)
  const pattern = path.dirname(inTemporary(`${folderPrefix}XXXXXX/control.sock`))
  const socket = path.join(fs.mkdtempSync(pattern.slice(0, -'XXXXXX'.length)), 'control.sock')
  fs.symlinkSync(socket, beside)
  const close = await serveControl(socket, handle)
  return () => {
    if (linkedFrom(beside) === socket) removeControlSocket(dataDir) // From then on the directory is the next one's.
    return close()
  }
}

/** With its link and its folder, if it has them. */
export function removeControlSocket(dataDir: string): void {
  const [beside, socket] = [besideOf(dataDir), controlSocketPath(dataDir)]
  const linked = linkedFrom(beside)
  if (fs.existsSync(socket)) fs.rmSync(socket)
  if (linked !== undefined) fs.rmdirSync(path.dirname(linked))
  if (fs.lstatSync(beside, { throwIfNoEntry: false }) !== undefined) fs.unlinkSync(beside)
}

/** Serves requests until it is closed. Open connections do not delay closing. A handler's error becomes the reply's `error`. */
export async function serveControl(
  socketPath: string,
  handle: (request: ControlRequest) => Promise<unknown>
): Promise<() => Promise<void>> {
  const connections = new Set<net.Socket>()
  const server = net.createServer(connection => {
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
  })
  server.maxConnections = connectionsMax
  const mask = process.umask(0o177)
  try {
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject)
      server.listen(socketPath, connectionsMax, resolve)
    })
  } finally {
    process.umask(mask)
  }
  fs.chmodSync(socketPath, 0o600)
  return () =>
    new Promise(resolve => {
      server.close(() => resolve()) // The file goes with it, at once.
      // Who still waits for an answer is told by the end of the connection, after what was answered.
      for (const connection of connections) connection.destroySoon()
    })
}

async function reply(line: string, handle: (request: ControlRequest) => Promise<unknown>): Promise<string> {
  let answer: ControlReply
  try {
    const { method, params } = JSON.parse(line) as ControlRequest
    answer = { result: (await handle({ method, params })) ?? null }
  } catch (error) {
    answer = { error: error instanceof Error ? error.message : String(error) }
  }
  return `${JSON.stringify(answer)}\n`
}

/** No cluster is listening on the socket. */
export class NotRunning extends Error {}

/** Sends one request to a running cluster. */
export function callControl(socketPath: string, request: ControlRequest, timeoutMs: number): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const connection = net.connect(socketPath)
    const timer = setTimeout(() => fail(new Error(`no response within ${timeoutMs} ms`)), timeoutMs)
    let received = ''
    const fail = (error: Error): void => {
      clearTimeout(timer)
      connection.destroy()
      reject(error)
    }
    connection.setEncoding('utf8')
    connection.on('connect', () => connection.write(`${JSON.stringify(request)}\n`))
    connection.on('error', (error: NodeJS.ErrnoException) => {
      const absent = ['ENOENT', 'ENOTDIR', 'ECONNREFUSED', 'ENOTSOCK'].includes(error.code ?? '')
      const isOthers = error.code === 'EACCES' || error.code === 'EPERM'
      if (absent) fail(new NotRunning(`no cluster listens at ${socketPath}`))
      else
        fail(
          isOthers ? new Error(`the cluster at ${path.dirname(socketPath)} belongs to another user: only that user can reach it`) : error
        )
    })
    connection.on('close', () => fail(new NotRunning('the cluster ended')))
    connection.on('data', (chunk: string) => {
      received += chunk
      const end = received.indexOf('\n')
      if (end < 0) return
      clearTimeout(timer)
      connection.removeAllListeners('close')
      connection.end()
      const answer = JSON.parse(received.slice(0, end)) as ControlReply
      if ('error' in answer) reject(new Error(answer.error))
      else resolve(answer.result)
    })
  })
}
