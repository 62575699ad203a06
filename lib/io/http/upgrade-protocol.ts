// Defines how the HTTP port handles upgrade requests: remote commands, port forwarding, and upgrades relayed to another
// server. The port implements WebSocket (`*.channel.k8s.io` and tunneled SPDY) and SPDY/3.1, so its owner only sees
// streams.
//
// Both directions have backpressure. A client is blocked once `bufferedInputBytesMax` of its input is unread, and `say`
// replies only after its bytes are sent. A session is identified by the port and an id, so an actor in any thread can
// read and write it.

import type { Ref } from '../../runtime/actor/index.js'
import type { Destination, OutgoingHeaders, TlsTrust } from '../sockets/index.js'

export interface HttpStreamsProtocol {
  /**
   * Proxies the request to another server and relays the response, which may be a body of any length or an upgraded
   * connection. The owner has nothing more to do, and receives `httpClosed` at the end. Rejects with the system's error
   * code if the server does not respond, in which case the owner must still respond to the client.
   */
  relay(request: HttpRelayRequest): HttpRelayResult
  /**
   * Starts a remote command session, and replies once the client has opened its streams. Rejects with `invalid` if the
   * client supports none of the protocols. The client has then already received an error.
   */
  converse(streams: RequestedStreams): void
  /** Waits for the client's next input. */
  hear(session: { readonly id: number }): SessionInput
  say(output: { readonly id: number; readonly stream: 'stdout' | 'stderr'; readonly bytes: Uint8Array }): void
  /**
   * Ends the session and reports the result as a `Status`. Clients whose protocol has no `Status` receive `text`
   * instead.
   */
  conclude(result: { readonly id: number; readonly status: object; readonly text: string }): void
  /**
   * Forwards the client's connections to TCP ports at `address`, until the client disconnects. `ports` is for clients
   * that list the port numbers in the request.
   */
  forward(target: PortForwardRequest): void
}

export interface PortForwardRequest {
  readonly id: number
  readonly address: string
  readonly pod: string
  readonly ports: readonly number[]
  /**
   * The path of the pod's network namespace. If it is set, connections go to localhost in that namespace instead of
   * `address`.
   */
  readonly networkNamespace?: string | undefined
}

export interface HttpRelayRequest extends Destination {
  readonly id: number
  readonly scheme: 'http' | 'https'
  readonly method: string
  readonly path: string
  /** The end-to-end headers to forward (see `endToEndHeaders`). The port adds the hop-by-hop headers. */
  readonly headers: OutgoingHeaders
  readonly body: Uint8Array
  /** How to verify the server over TLS, and which client certificate to present. By default any server is accepted. */
  readonly trust?: TlsTrust
  /** Headers to add to the relayed response. An upgrade response is relayed unchanged. */
  readonly marks?: Readonly<Record<string, string>>
  /** How long to wait for the other server to start its response. */
  readonly timeoutMs: number
  /**
   * If this is set, only the body of a 200 response is relayed, with these headers or over WebSocket. Any other
   * response is returned to the owner in `HttpRelayResult`.
   */
  readonly bodyUnder?: OutgoingHeaders
  /**
   * Set if the other server is an upstream kubelet and the request is a remote command with these streams, or port
   * forwarding. WebSocket protocols that the kubelet does not support are translated to SPDY. A response that is
   * neither an upgrade nor an error is returned to the owner.
   */
  readonly translates?: Omit<RequestedStreams, 'id'> | 'ports'
}

export interface HttpRelayResult {
  readonly status: number
  /** The start of a response body that was not relayed. If this is set, the owner must still respond to the client. */
  readonly withheld?: string
}

export interface RequestedStreams {
  readonly id: number
  readonly stdin: boolean
  readonly stdout: boolean
  readonly stderr: boolean
  readonly tty: boolean
}

export type SessionInput =
  | { readonly kind: 'bytes'; readonly bytes: Uint8Array }
  | { readonly kind: 'end' } // End of standard input.
  | { readonly kind: 'resize'; readonly columns: number; readonly rows: number }
  | { readonly kind: 'gone' }

/** Identifies a remote command session by its id and the HTTP port actor that holds it. */
export interface SessionRef {
  readonly port: Ref<HttpStreamsProtocol>
  readonly id: number
}

/** The limit on client input that has been received but not yet read. */
export const bufferedInputBytesMax = 256 << 10

/**
 * Builds the `Status` that upstream reports when a command ends. `result` is the exit code, or an error message if
 * there is none.
 */
export function commandExitStatus(result: number | string): { readonly status: object; readonly text: string } {
  if (result === 0) return { status: { metadata: {}, status: 'Success' }, text: '' }
  if (typeof result === 'string') {
    const message = `Internal error occurred: error executing command in container: ${result}`
    const details = { causes: [{ message: message.slice('Internal error occurred: '.length) }] }
    return {
      status: { metadata: {}, status: 'Failure', message, reason: 'InternalError', details, code: 500 },
      text: message
    }
  }
  const text = `command terminated with non-zero exit code: exit status ${result}`
  const details = { causes: [{ reason: 'ExitCode', message: String(result) }] }
  return { status: { metadata: {}, status: 'Failure', message: text, reason: 'NonZeroExitCode', details }, text }
}
