// A server that runs as a JS module and as a program. It reports its client's address, calls a Service or looks up a
// name.

import { lookup } from 'node:dns/promises'
import { createServer } from 'node:http'

const { PORT = '8080', HOST, FAR = 'http://far' } = process.env

async function respond(query: URLSearchParams, client: string): Promise<string> {
  if (query.has('probe')) console.log(client)
  if (query.has('lookup')) return lookup(query.get('lookup')).then(() => 'found')
  if (!query.has('call')) return client
  const calls = Array.from({ length: Number(query.get('call')) }, async () => (await fetch(`${FAR}/clientip`)).text())
  return [...new Set((await Promise.all(calls)).map(text => text.replace(/:\d+$/, '')))].join()
}

createServer(async ({ url, socket }, response) => {
  const query = new URLSearchParams(url.slice(1))
  response.end(await respond(query, socket.remoteAddress).catch(error => error.code ?? String(error.cause)))
}).listen(Number(PORT), HOST)
