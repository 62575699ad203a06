// The real client-sockets port. A Node thread cannot enter a network namespace, so each client is a child process.
//
// A child exits when its channel closes, which also happens when this thread is killed. Its namespace and link
// disappear with it.

import { type ChildProcess, spawn } from 'node:child_process'
import { errorToRejection, socketError } from '../../../io/network/index.js'
import { type DeferredReply, definePort } from '../../../runtime/actor/index.js'
import type { PortLoader } from '../../../runtime/threads/index.js'
import type { ClientSocketsProtocol } from '../index.js'
import { PodNetwork } from './attach-pods-to-network.js'
import { runWithInput } from './set-up-namespace-and-rules.js'

/** Beyond this number, the client that was used least recently is closed. */
const clientsMax = 16

const script = `
const [net, http, dgram] = ['net', 'http', 'dgram'].map(name => require('node:' + name))
const collect = (stream, bytesMax, done) => {
  let bytes = Buffer.alloc(0)
  stream.on('data', chunk => (bytes = Buffer.concat([bytes, chunk])).length >= bytesMax && done(bytes.subarray(0, bytesMax)))
  return stream.on('end', () => done(bytes))
}
// Connection tracking sends a reused source port to its earlier endpoint for two minutes, so one experiment's fault
// could fail the calls of the next. Ports follow the clock instead, and repeat after four minutes.
let tick = 0
const nextPort = () => 1024 + ((tick = Math.max(tick + 1, Math.floor(Date.now() / 4))) % 60000)
const connect = (host, port, done) => net.connect({ host, port, localPort: nextPort() }, done)
const operations = {
  dial: ({ address, port }, done) => connect(address, port, done),
  fetch: ({ address: host, port, method, path, headers, bodyBytesMax }, done, fail) =>
    http.request({ host, port, method, path, headers, localPort: nextPort(), agent: false }, response =>
      collect(response, bodyBytesMax, body => done({ status: response.statusCode, body })).on('error', fail)).end(),
  exchange({ transport, address, port, bytes, bodyBytesMax }, done, fail) {
    if (transport === 'TCP') return collect(connect(address, port).end(bytes), bodyBytesMax, done)
    const socket = dgram.createSocket('udp4', done)
    socket.connect(port, address, error => (error ? fail(error) : socket.send(bytes)))
    return Object.assign(socket, { destroy: socket.close })
  }
}
process.on('disconnect', () => process.exit()).on('message', ({ id, operation, request }) => {
  if (operation === 'ping') return process.send({ id })
  let isOver = false
  const finish = result => {
    if (isOver) return
    isOver = true
    clearTimeout(timer)
    process.send({ id, ...result })
    socket.destroy()
  }
  const fail = ({ code = 'failed' }) => finish({ code })
  const timer = setTimeout(fail, request.timeoutMs, { code: 'ETIMEDOUT' })
  const socket = operations[operation](request, value => finish({ value }), fail).on('error', fail)
})`

interface Reply {
  readonly value?: unknown
  readonly code?: string
}

class Client {
  readonly attached: Promise<void>
  readonly namespacePath: string | undefined
  readonly #child: ChildProcess
  readonly #pending = new Map<number, (reply: Reply) => void>()
  #lastId = 0

  constructor(network: PodNetwork, address: string, namespacePath: string | undefined) {
    this.namespacePath = namespacePath
    const [tool, flag] = namespacePath === undefined ? ['unshare', '--net'] : ['nsenter', `--net=${namespacePath}`]
    const child = spawn(tool, [flag, process.execPath, '-e', script], {
      env: { PATH: process.env.PATH }, // The child must not inherit NODE_OPTIONS.
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
      serialization: 'advanced'
    })
    const fail = (): void => {
      for (const settle of this.#pending.values()) settle({ code: 'EPIPE' })
    }
    child.on('message', (reply: Reply & { readonly id: number }) => this.#pending.get(reply.id)?.(reply))
    this.#child = child.on('error', fail).on('exit', fail)
    this.attached = this.request('ping', {}).then(async () => {
      if (namespacePath === undefined) await network.attach(address, address, child.pid as number)
    })
    this.attached.catch(() => this.close())
  }

  get isAlive(): boolean {
    return this.#child.connected
  }

  request(operation: string, request: object): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const id = ++this.#lastId
      this.#pending.set(id, ({ value, code }) => {
        this.#pending.delete(id)
        if (code === undefined) resolve(value)
        else reject(socketError(code, `${operation} failed in the client's process`))
      })
      this.#child.send({ id, operation, request })
    })
  }

  close(): void {
    this.#child.kill('SIGKILL')
  }
}

interface Events {
  finished(event: { readonly deferredReply: DeferredReply<unknown>; readonly outcome: unknown }): void
}

export const loadClientSockets: PortLoader = async () => services => (_owner, post) => {
  const network = new PodNetwork(services, {
    script: (lines, input = '') => runWithInput(lines, input),
    addExitScript: () => undefined
  })
  const clients = new Map<string, Client>()
  const clientAt = async (address = '', namespacePath = clients.get(address)?.namespacePath): Promise<Client> => {
    const existing = clients.get(address)
    const client =
      existing?.isAlive && existing.namespacePath === namespacePath
        ? existing
        : new Client(network, address, namespacePath)
    if (client !== existing) existing?.close()
    clients.delete(address)
    for (const [oldest, unused] of clients) if (clients.size >= clientsMax && clients.delete(oldest)) unused.close()
    clients.set(address, client)
    await client.attached
    return client
  }
  const respond = <R>(ctx: { defer(): DeferredReply<R> }, work: Promise<unknown>): DeferredReply<R> => {
    const deferredReply = ctx.defer()
    void work.catch(errorToRejection).then(outcome => post('finished', { deferredReply, outcome }))
    return deferredReply
  }
  const forward = async (operation: string, request: { readonly from?: string }): Promise<unknown> =>
    (await clientAt(request.from)).request(operation, request)
  return definePort<ClientSocketsProtocol & Events>({
    name: 'client-sockets',
    on: {
      attach: (ctx, _state, { address, namespacePath }) =>
        respond(
          ctx,
          clientAt(address, namespacePath).then(() => undefined)
        ),
      dial: (ctx, _state, request) => respond(ctx, forward('dial', request)),
      fetch: (ctx, _state, request) => respond(ctx, forward('fetch', request)),
      exchange: (ctx, _state, request) => respond(ctx, forward('exchange', request)),
      finished: (ctx, _state, { deferredReply, outcome }) => ctx.reply(deferredReply, outcome)
    },
    stopping() {
      for (const client of clients.values()) client.close()
    }
  })
}
