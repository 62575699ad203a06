// Implements the DNS port on a simulated network. Queries and responses have the same bytes as on real sockets.

import { type AnyActor, ask, definePort, type Flow, type Ref, reject } from '../../runtime/actor/index.js'
import type { SimPortServices } from '../../runtime/sim/index.js'
import { concatBytes } from '../../runtime/std/index.js'
import type { SimulatedConnection, SimulatedNetwork, SimulatedResponse } from '../sockets/index.js'
import type { DnsOwner, DnsProtocol } from './protocol.js'
import { datagramBytesOf, encodeResponse, messageBytesMax, readQuery } from './server-message.js'

/** Over TCP, each message is prefixed with its length (RFC 1035, 4.2.2). */
const lengthBytes = 2

export function createSimulatedDnsPort(
  network: SimulatedNetwork,
  owner: string,
  { isAlive }: SimPortServices
): AnyActor {
  let isOpen = true
  const server = {
    isOpen: () => isOpen && isAlive(),
    accept: (connection: SimulatedConnection) => respond(owner as Ref<DnsOwner>, connection)
  }
  return definePort<DnsProtocol>({
    name: 'dns',
    on: {
      serve(_ctx, _state, { address, port }) {
        const isBound = (['UDP', 'TCP'] as const).every(transport => network.bind({ transport, address, port }, server))
        return isBound
          ? { address, port, moved: false }
          : reject('EADDRINUSE', `address already in use ${address}:${port}`)
      }
    },
    stopping() {
      isOpen = false
    }
  })
}

function* respond(owner: Ref<DnsOwner>, connection: SimulatedConnection): Flow<SimulatedResponse> {
  const { payload, listener, client } = connection
  if (payload.kind === 'dial') return undefined
  const isTcp = listener.transport === 'TCP'
  const query = payload.kind === 'bytes' ? readQuery(payload.bytes.subarray(isTcp ? lengthBytes : 0)) : undefined
  if (query === undefined) return reject('ECONNRESET', 'read ECONNRESET')
  const { questionOrError } = query
  const bytesMax = isTcp ? messageBytesMax : datagramBytesOf(query)
  const frame = (message: Uint8Array): Uint8Array =>
    isTcp ? concatBytes([Uint8Array.of(message.length >> 8, message.length & 255), message]) : message
  if (typeof questionOrError === 'string') return frame(encodeResponse(query, questionOrError, bytesMax))
  const reply = yield* ask(owner, connection.remainingMs(), 'question', { ...questionOrError, client: client.address })
  return reply.ok ? frame(encodeResponse(query, reply.value, bytesMax)) : yield* connection.timeOut()
}
