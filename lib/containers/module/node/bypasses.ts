// Notices when a module uses sockets whose data Node moves in native code. Link faults cannot hold that data back, so they warn about it.

import { syncBuiltinESMExports } from 'node:module'
import type { ConnectionOptions } from 'node:tls'
import { bypassName, type Network } from '../../../io/network/index.js'
import type { Bypass } from '../../../io/sockets/index.js'

export function reportBypasses({ services }: Network, address: string): void {
  const watched = <F extends (...args: never[]) => unknown>(open: F, traffic: string, applies = (_args: unknown[]): boolean => true): F => {
    let isReported = false
    return new Proxy(open, {
      apply(target, self, args) {
        if (!isReported && applies(args)) {
          isReported = true
          services.directory.publish(bypassName, { address, traffic } satisfies Bypass).catch(() => undefined)
        }
        return Reflect.apply(target, self, args)
      }
    })
  }
  const hasSocket = (args: unknown[]): boolean => args.some(arg => Boolean((arg as ConnectionOptions | null)?.socket))
  // The bundle replaces imports of these modules with lazy copies, which the user's module does not see.
  const dgram = process.getBuiltinModule('node:dgram')
  const http2 = process.getBuiltinModule('node:http2')
  const tls = process.getBuiltinModule('node:tls')
  dgram.createSocket = watched(dgram.createSocket, 'datagrams sent with node:dgram')
  http2.connect = watched(http2.connect, 'open node:http2 sessions')
  tls.connect = watched(tls.connect, 'connections that were upgraded to TLS', hasSocket)
  syncBuiltinESMExports()
}
