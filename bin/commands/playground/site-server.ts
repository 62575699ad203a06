// Serves the playground on loopback. A site can hold Secrets, a trace or source code, so every file needs the token.

import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import * as fs from 'node:fs'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import * as path from 'node:path'
import { pipeline, Readable } from 'node:stream'
import { constants, createBrotliCompress, createGzip } from 'node:zlib'
import {
  AccessControl,
  type DashboardResponse,
  responseHeaders,
  textResponse
} from '../../../lib/tools/dashboard/access/index.js'
import { indexName, type SiteFile } from './static-site.js'

export interface ServedSite {
  readonly server: Server
  /** The URL of the page, with the token. */
  readonly url: string
  /** A single-use URL that leads to the page and expires after a minute. It is meant for a browser's command line. */
  readonly ticketUrl: string
}

const tokenBytes = 24

const contentTypes: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.txt': 'text/plain; charset=utf-8',
  '.json': 'application/json'
}

/** The encodings in order of preference. At this quality, Brotli is about as fast as gzip. */
const encodings = [
  { name: 'br', encoder: () => createBrotliCompress({ params: { [constants.BROTLI_PARAM_QUALITY]: 5 } }) },
  { name: 'gzip', encoder: () => createGzip({ level: 9 }) }
]

const newToken = (): string => randomBytes(tokenBytes).toString('base64url')

export async function serveSite(site: ReadonlyMap<string, SiteFile>, port: number): Promise<ServedSite> {
  const token = newToken()
  const ticket = newToken()
  const accessControl = new AccessControl(token)
  accessControl.addTicket(ticket, performance.now())
  const server = createServer((request, response) => {
    const { method, url = '/', headers } = request
    const access = accessControl.check({ path: url, headers }, performance.now())
    if (access.response !== undefined) return send(response, access.response)
    if (method !== 'GET' && method !== 'HEAD')
      return send(response, textResponse(405, 'the playground only accepts GET and HEAD requests'))
    const name = access.path || indexName
    const content = site.get(name)
    if (content === undefined) return send(response, textResponse(404, 'no such file'))
    sendFile(request, response, name, content)
  })
  await once(server.listen(port, '127.0.0.1'), 'listening')
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  return { server, url: `${origin}/${token}/`, ticketUrl: `${origin}/${ticket}/` }
}

function send(response: ServerResponse, { status, headers, body }: DashboardResponse): void {
  response.writeHead(status, headers).end(body)
}

/** Compresses as a web server would, except for traces, which may be large and already compressed. */
function sendFile(
  { method, headers }: IncomingMessage,
  response: ServerResponse,
  name: string,
  content: SiteFile
): void {
  const type = contentTypes[path.extname(name)]
  const accepted = type === undefined ? [] : String(headers['accept-encoding']).split(/\W+/)
  const chosen = encodings.find(candidate => accepted.includes(candidate.name))
  const encoding = chosen && { 'content-encoding': chosen.name }
  response.writeHead(200, { ...responseHeaders(type ?? 'application/octet-stream'), ...encoding })
  if (method === 'HEAD') return void response.end()
  const body = 'text' in content ? Readable.from([content.text]) : fs.createReadStream(content.file)
  pipeline([body, ...(chosen ? [chosen.encoder()] : []), response], () => {}) // An error ends the response.
}
