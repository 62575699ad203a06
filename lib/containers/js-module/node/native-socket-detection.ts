// Reports when a module uses sockets whose data Node moves in native code. Link faults do not affect that data, so the
// user gets a warning.

import { syncBuiltinESMExports } from 'node:module'
import type { ConnectionOptions } from 'node:tls'
import { bypassName, type Network } from '../../../io/network/index.js'
import type { FaultBypass } from '../../../io/sockets/index.js'

export function reportBypasses({ services, addresses }: Network, address: string): void {
  const reportOnUse = <F extends (...args: never[]) => unknown>(
    open: F,
    traffic: string,
    applies = (_args: unknown[]): boolean => true
  ): F => {
    let isReported = false
    return new Proxy(open, {
      apply(target, self, args) {
        if (!isReported && applies(args)) {
          isReported = true
          services.directory.publish(bypassName, { address, traffic } satisfies FaultBypass).catch(() => undefined)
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
  dgram.createSocket = reportOnUse(dgram.createSocket, 'datagrams sent with node:dgram')
  if (addresses.isConfined) dgram.createSocket = withMissingAddressWarning(dgram.createSocket)
  http2.connect = reportOnUse(http2.connect, 'open node:http2 sessions')
  tls.connect = reportOnUse(tls.connect, 'connections that were upgraded to TLS', hasSocket)
  syncBuiltinESMExports()
}

/** Writes to the container's log on first use. */
function withMissingAddressWarning<F extends (...args: never[]) => unknown>(open: F): F {
  let hasWarned = false
  return new Proxy(open, {
    apply(target, self, args) {
      if (!hasWarned) console.error('kabuki: on this system, node:dgram cannot use the addresses of the cluster')
      hasWarned = true
      return Reflect.apply(target, self, args)
    }
  })
}
