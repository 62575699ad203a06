// HttpStreams: what the http port does with a request that asks to go on in another protocol: a remote command, forwarded ports, or whatever
// another server makes of it. It speaks WebSocket (`*.channel.k8s.io`, SPDY within it) and SPDY/3.1, so that its owner sees only streams.
//
// Guarantee: nobody is ahead of who reads: a client that sends more than `heardBytesMax` waits, and `say` is answered when its bytes have left.
// A conversation is an address: whoever knows the port and the id may hear and say, in whatever thread he is.

import type { Ref } from '../../runtime/actor/index.js'
import type { Destination, SentHeaders, Trust } from '../sockets/index.js'

export interface HttpStreamsProtocol {
  /**
   * Sends the request on to another server, and back what that answers: a body of any length, or an upgrade with all that follows. The owner has
   * nothing more to do with it, and gets `httpClosed` when it is over. Refused with the system's code if nobody answers there: then it is still the
   * owner's to answer.
   */
  relay(way: HttpRelay): HttpRelayed
  /** Begins a conversation, once the client has opened its streams. `invalid`: it speaks none of these protocols; it was told so. */
  converse(wanted: WantedStreams): void
  /** What the client sends next. */
  hear(at: { readonly id: number }): Heard
  say(said: { readonly id: number; readonly stream: 'stdout' | 'stderr'; readonly bytes: Uint8Array }): void
  /** How it ended, as a Status; `text` is for clients that know no such thing. */
  conclude(end: { readonly id: number; readonly status: object; readonly text: string }): void
  /** Connects the client to ports of that address, for as long as it likes. `ports`: for clients that name them in the request. */
  forward(to: HttpForward): void
}

export interface HttpForward {
  readonly id: number
  readonly address: string
  readonly pod: string
  readonly ports: readonly number[]
  /** The path of the pod's network namespace: localhost there is dialled instead of `address`. */
  readonly networkNamespace?: string | undefined
}

export interface HttpRelay extends Destination {
  readonly id: number
  readonly scheme: 'http' | 'https'
  readonly method: string
  readonly path: string
  /** Those for the other server (`endToEnd`); the port adds those of the connection. */
  readonly headers: SentHeaders
  readonly body: Uint8Array
  /** Who must answer over TLS, and how the port shows who it is. Absent: anybody. */
  readonly trust?: Trust
  /** Fields that the client is told besides those of the answer. An upgrade is passed on as it is. */
  readonly marks?: Readonly<Record<string, string>>
  /** For the other server to begin its answer. */
  readonly timeoutMs: number
  /**
   * Only the body of a 200 is wanted, which the client gets under this head, also over WebSocket. Any other answer is the owner's: see
   * `HttpRelayed`.
   */
  readonly bodyUnder?: SentHeaders
  /**
   * The other server is upstream's kubelet, and this a remote command with these streams, or forwarded ports. What clients speak over WebSocket
   * and the kubelet does not is translated to SPDY. An answer that is neither an upgrade nor an error is the owner's.
   */
  readonly translates?: Omit<WantedStreams, 'id'> | 'ports'
}

export interface HttpRelayed {
  readonly status: number
  /** The beginning of an answer that was not passed on: the request is still the owner's to answer. */
  readonly withheld?: string
}

export interface WantedStreams {
  readonly id: number
  readonly stdin: boolean
  readonly stdout: boolean
  readonly stderr: boolean
  readonly tty: boolean
}

export type Heard =
  | { readonly kind: 'bytes'; readonly bytes: Uint8Array }
  | { readonly kind: 'end' } // End of standard input.
  | { readonly kind: 'resize'; readonly columns: number; readonly rows: number }
  | { readonly kind: 'gone' }

/** Where to find the other end of a conversation. */
export interface ConversationRef {
  readonly port: Ref<HttpStreamsProtocol>
  readonly id: number
}

/** Sent by a client and not heard yet. */
export const heardBytesMax = 256 << 10

/** As upstream tells how a command ended: its exit code, or why there is none. */
export function conclusionOf(end: number | string): { readonly status: object; readonly text: string } {
  if (end === 0) return { status: { metadata: {}, status: 'Success' }, text: '' }
  if (typeof end === 'string') {
    const message = `Internal error occurred: error executing command in container: ${end}`
    const details = { causes: [{ message: message.slice('Internal error occurred: '.length) }] }
    return { status: { metadata: {}, status: 'Failure', message, reason: 'InternalError', details, code: 500 }, text: message }
  }
  const text = `command terminated with non-zero exit code: exit status ${end}`
  const details = { causes: [{ reason: 'ExitCode', message: String(end) }] }
  return { status: { metadata: {}, status: 'Failure', message: text, reason: 'NonZeroExitCode', details }, text }
}
