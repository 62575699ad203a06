// Describes a failed HTTP request with the messages of Go's client, because people search for them.

import type { Failure } from '../../runtime/actor/index.js'
import { joinHostPort } from '../../runtime/std/index.js'
import type { SocketAddress } from './protocol.js'

export function formatFetchError({ code, detail }: Failure, { address, port }: SocketAddress): string {
  switch (code) {
    case 'ETIMEDOUT':
    case 'timeout':
      return 'context deadline exceeded'
    case 'ECONNREFUSED':
      return `dial tcp ${joinHostPort(address, port)}: connect: connection refused`
    case 'ENOTFOUND':
    case 'EAI_AGAIN':
      return `dial tcp: lookup ${address}: no such host`
    case 'ECONNRESET':
      return 'EOF'
    case 'untrusted':
      return `tls: failed to verify certificate: x509: ${detail}`
    default:
      return detail === '' ? code : detail
  }
}
