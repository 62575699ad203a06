// Opens a listening TCP socket.

import * as net from 'node:net'

export const openTcp = (address: string, port: number) =>
  new Promise<{ socket: net.Server; port: number }>((resolve, reject) => {
    const server = net.createServer({ allowHalfOpen: true, pauseOnConnect: false })
    server.once('error', reject)
    server.listen({ host: address, port, exclusive: true, backlog: 1024 }, () => {
      server.removeAllListeners('error')
      server.on('error', () => undefined) // If accept fails with EMFILE, the client waits in the backlog.
      resolve({ socket: server, port: (server.address() as net.AddressInfo).port })
    })
  })
