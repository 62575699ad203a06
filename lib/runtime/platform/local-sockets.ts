// Connects processes of one user through a path in a private folder.
//
// The path is a Unix socket where possible. Windows has named pipes instead, and some drives, such as `/mnt/c` in WSL,
// cannot hold sockets. There the path is an *address file* with three lines: an address elsewhere, and two secrets.
// Other users can list and open pipes, and can take the name of a dead one. So the client sends the first secret, the
// server responds with the second, and neither sends anything else before it has checked the other's. An impostor
// learns only the secret of a server that is gone. lib/testing/clock/go-socket-sources.ts has a Go client.

import { randomBytes, timingSafeEqual } from 'node:crypto'
import { once } from 'node:events'
import * as fs from 'node:fs'
import * as net from 'node:net'
import * as os from 'node:os'
import * as path from 'node:path'
import { isWindows } from './operating-system.js'

/** Stops listening and removes the path at once. Resolves when all accepted connections have closed. */
export type CloseLocalSocket = () => Promise<void>

interface ListenOptions {
  readonly connectionsMax?: number
  /** If set, the listener does not keep the process alive. */
  readonly isBackground?: boolean
}

export const hasUnixSockets = !isWindows

const socketPathMax = 100 // The system's limit is about 107 bytes, and Node truncates a longer path without an error.
const unauthenticatedMax = 1_024
const addressFilePattern = /^(.*[\\/]kabuki-[\da-f]{32})\n([\da-f]{32})\n([\da-f]{32})\n$/
/** The errors with which drives reject a socket. */
const unsupportedCodes = ['ENOTSUP', 'EOPNOTSUPP', 'EPERM', 'EINVAL', 'ENOSYS', 'EIO']

export const fitsSocketPath = (file: string): boolean => Buffer.byteLength(file) <= socketPathMax
export const temporarySocketPath = (name: string): string =>
  path.join(fitsSocketPath(path.join(os.tmpdir(), name)) ? os.tmpdir() : '/tmp', name)

/**
 * Says whose socket refuses this process. A pipe of an elevated process also refuses the same user's other processes
 * (nodejs/node#19154). Node can only open it to everyone, who could then serve it too and learn the client's secret.
 */
export const describeDeniedSocket = (): string =>
  isWindows
    ? 'was started as administrator or by another user: use the same kind of terminal, or start it again in a normal one'
    : 'belongs to another user: only that user can reach it'

const randomHex = (): string => randomBytes(16).toString('hex')
const systemError = (code: string, file: string): Error => Object.assign(new Error(`${code}: ${file}`), { code })

/** Rejects with EADDRINUSE if the path exists. */
export async function listenOnLocalSocket(
  file: string,
  accept: (socket: net.Socket) => void,
  options: ListenOptions = {}
): Promise<CloseLocalSocket> {
  try {
    if (hasUnixSockets && fitsSocketPath(file)) return await listen(file, accept, options)
  } catch (error) {
    if (!unsupportedCodes.includes((error as NodeJS.ErrnoException).code ?? '')) throw error
  }
  return listenElsewhere(file, accept, options)
}

async function listen(
  address: string,
  accept: (socket: net.Socket) => void,
  options: ListenOptions
): Promise<CloseLocalSocket> {
  const server = net.createServer(accept)
  if (options.connectionsMax !== undefined) server.maxConnections = options.connectionsMax
  const mask = process.umask(0o177)
  try {
    server.listen(address, options.connectionsMax)
  } finally {
    process.umask(mask)
  }
  await once(server, 'listening')
  server.on('error', () => undefined) // Only the client of a failed `accept` is affected.
  if (hasUnixSockets) fs.chmodSync(address, 0o600)
  if (options.isBackground === true) server.unref()
  return () => new Promise(resolve => server.close(() => resolve()))
}

async function listenElsewhere(
  file: string,
  accept: (socket: net.Socket) => void,
  options: ListenOptions
): Promise<CloseLocalSocket> {
  const [name, clientSecret, serverSecret] = [`kabuki-${randomHex()}`, randomHex(), randomHex()]
  const address = isWindows ? `\\\\.\\pipe\\${name}` : temporarySocketPath(name)
  const unauthenticated = new Set<net.Socket>()
  const authenticate = async (socket: net.Socket): Promise<void> => {
    // Dropping the oldest connection keeps other users from using up the limit.
    if (unauthenticated.add(socket).size > unauthenticatedMax) unauthenticated.values().next().value?.destroy()
    const isOwner = await receivesSecret(socket, clientSecret)
    unauthenticated.delete(socket)
    if (!isOwner) return void socket.destroy()
    socket.write(serverSecret)
    accept(socket)
  }
  const close = await listen(address, authenticate, {
    ...options,
    connectionsMax: (options.connectionsMax ?? 0) + 2 * unauthenticatedMax
  })
  try {
    fs.writeFileSync(file, `${address}\n${clientSecret}\n${serverSecret}\n`, { flag: 'wx', mode: 0o600 })
  } catch (error) {
    await close()
    throw (error as NodeJS.ErrnoException).code === 'EEXIST' ? systemError('EADDRINUSE', file) : error
  }
  return () => {
    if (readAddressFile(file)?.address === address) fs.rmSync(file, { force: true })
    for (const socket of unauthenticated) socket.destroy()
    return close()
  }
}

/** Any data after the secret stays in the socket for the next reader. */
function receivesSecret(socket: net.Socket, secret: string): Promise<boolean> {
  return new Promise(resolve => {
    const read = (): void => {
      const bytes: Buffer | null = socket.read(secret.length)
      if (bytes === null) return
      socket.off('readable', read)
      // The stream can flow again only after the next tick.
      process.nextTick(resolve, bytes.length === secret.length && timingSafeEqual(bytes, Buffer.from(secret)))
    }
    socket.on('readable', read).on('error', () => resolve(false))
    socket.once('close', () => resolve(false))
  })
}

function readAddressFile(file: string): { address: string; clientSecret: string; serverSecret: string } | undefined {
  try {
    if (!fs.statSync(file).isFile()) return undefined
    const [, address, clientSecret = '', serverSecret = ''] =
      addressFilePattern.exec(fs.readFileSync(file, 'utf8')) ?? []
    return address === undefined ? undefined : { address, clientSecret, serverSecret }
  } catch (error) {
    if (['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined
    throw error
  }
}

/**
 * Rejects with the system's error, or with ECONNREFUSED if another program has taken the address. To give up waiting,
 * pass a new socket and destroy it.
 */
export async function connectToLocalSocket(file: string, socket = new net.Socket()): Promise<net.Socket> {
  const target = readAddressFile(file)
  if (target === undefined && !hasUnixSockets) throw systemError('ENOENT', file)
  const connected = once(socket.connect(target?.address ?? file), 'connect')
  if (target === undefined) return connected.then(() => socket)
  await connected
  socket.write(target.clientSecret)
  if (await receivesSecret(socket, target.serverSecret)) return socket
  socket.destroy()
  throw systemError('ECONNREFUSED', file)
}

/** Removes what a killed server has left behind. */
export function removeLocalSocket(file: string): void {
  const address = hasUnixSockets ? readAddressFile(file)?.address : undefined
  if (address !== undefined && fs.lstatSync(address, { throwIfNoEntry: false })?.uid === process.getuid?.())
    fs.unlinkSync(address)
  if (fs.existsSync(file)) fs.rmSync(file)
}
