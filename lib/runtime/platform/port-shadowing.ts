// Linux refuses to bind a TCP port of 127.0.0.1 while another program listens on that port of all addresses. macOS and
// Windows allow it, and the new listener then takes over that program's local clients (nodejs/node#26274).

import { hasLinuxKernel } from './operating-system.js'

/** A listener on loopback accepts at once, but Windows may take two seconds to refuse. */
const connectTimeoutMs = 500

/** Whether a new listener on this address and port would take the clients of a running program. */
export async function wouldShadowListener(host: string, port: number): Promise<boolean> {
  if (hasLinuxKernel || host !== '127.0.0.1' || port === 0) return false
  const socket = new (process.getBuiltinModule('node:net').Socket)()
  return new Promise<boolean>(resolve => {
    socket.on('error', () => resolve(false))
    // After a stall of this thread, timers run before I/O. The immediate lets a completed connection win.
    socket.setTimeout(connectTimeoutMs, () => setImmediate(resolve, false))
    // A socket connects to itself if the system picks the same free port as its source.
    socket.connect({ host, port }, () => resolve(socket.localPort !== port))
  }).finally(() => socket.destroy())
}
