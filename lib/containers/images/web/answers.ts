// Shared code for the HTTP stand-ins, which builds responses, parses queries and handles termination signals.

import { percentDecoded, setOwn } from '../../../runtime/std/index.js'
import type { Answer, Process, Running } from '../program.js'
import { escapeHtml } from './welcome.js'

export const text = (status: number, body: string, contentType = 'text/plain; charset=utf-8'): Answer => ({ status, contentType, body })
export const json = (value: unknown, status = 200): Answer => text(status, JSON.stringify(value), 'application/json')

/** Builds the same response as Go's http.Redirect. */
export const redirect = (status: number, location: string): Answer => ({
  ...text(status, `<a href="${escapeHtml(location)}">${statusNames[status] ?? ''}</a>.\n\n`, 'text/html; charset=utf-8'),
  headers: { location }
})
const statusNames: Readonly<Record<number, string>> = {
  301: 'Moved Permanently',
  302: 'Found',
  303: 'See Other',
  307: 'Temporary Redirect',
  308: 'Permanent Redirect'
}

/** Serves HTTP on a port, and exits with code 0 on SIGTERM or SIGINT. */
export function answering(process: Process, port: number, http: NonNullable<Running['http']>): Running {
  process.listenHttp(port)
  return { http, signal: ending(process) }
}

export const ending =
  (process: Process) =>
  (signal: string): void => {
    if (signal === 'SIGTERM' || signal === 'SIGINT') process.exit(0)
  }

/** Parses the query string of a request path. As in Go, the first value of a repeated parameter wins. */
export function parametersOf(path: string): Readonly<Record<string, string>> {
  const found: Record<string, string> = {}
  const query = path.includes('?') ? path.slice(path.indexOf('?') + 1) : ''
  for (const pair of query.split('&')) {
    const at = pair.includes('=') ? pair.indexOf('=') : pair.length
    const name = plain(pair.slice(0, at))
    if (name !== '' && !Object.hasOwn(found, name)) setOwn(found, name, plain(pair.slice(at + 1)))
  }
  return found
}

/** Text with invalid percent-encoding is returned unchanged. */
const plain = (encoded: string): string => percentDecoded(encoded.replaceAll('+', ' ')) ?? encoded
