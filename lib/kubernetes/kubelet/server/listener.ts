// Binds the kubelet's HTTPS server to port 10250 of the node's address, as in upstream. The cluster can always reach it
// there. Programs on the host can too, unless one of them listens on that port on all addresses.

import { type HttpListenOptions, httpPort } from '../../../io/http/index.js'
import { socketsPort } from '../../../io/sockets/index.js'
import { ask, type Context, type Flow, sleep } from '../../../runtime/actor/index.js'

export const kubeletPort = 10_250
const bodyBytesMax = 1 << 20
const listenTimeoutMs = 5_000
const retryMs = 100 // The socket of the previous kubelet incarnation may take a moment to close.

export function* listenAsKubelet(
  ctx: Pick<Context<unknown>, 'port' | 'tell' | 'log'>,
  address: string,
  tls: NonNullable<HttpListenOptions['tls']>
): Flow<void> {
  const requested = { transport: 'TCP', address, port: kubeletPort } as const
  for (;;) {
    const reserved = yield* ask(ctx.port(socketsPort), listenTimeoutMs, 'reserve', { ...requested, promised: true })
    if (reserved.ok) {
      const options = {
        address: reserved.value.address,
        port: reserved.value.port,
        tls,
        bodyBytesMax,
        upgrades: true as const,
        awaitsProof: true as const
      }
      const listening = yield* ask(ctx.port(httpPort), listenTimeoutMs, 'listen', options)
      if (listening.ok) return
      ctx.tell(ctx.port(socketsPort), 'moved', { from: requested, to: null })
    }
    yield* sleep('monotonic', retryMs)
  }
}
