// Shared code for the HTTP stand-ins, which builds responses, parses queries and handles termination signals.

import { percentDecode, setOwn } from '../../../runtime/std/index.js'
import type { ProgramContext, ProgramHandlers, ProgramResponse } from '../stand-in-program-interface.js'
import { escapeHtml } from './default-pages.js'

export const textResponse = (
  status: number,
  body: string,
  contentType = 'text/plain; charset=utf-8'
): ProgramResponse => ({
  status,
  contentType,
  body
})
export const jsonResponse = (value: unknown, status = 200): ProgramResponse =>
  textResponse(status, JSON.stringify(value), 'application/json')

/** Builds the same response as Go's http.Redirect. */
export const redirect = (status: number, location: string): ProgramResponse => ({
  ...textResponse(
    status,
    `<a href="${escapeHtml(location)}">${statusNames[status] ?? ''}</a>.\n\n`,
    'text/html; charset=utf-8'
  ),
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
export function serveHttp(
  process: ProgramContext,
  port: number,
  http: NonNullable<ProgramHandlers['http']>
): ProgramHandlers {
  process.listenHttp(port)
  return { http, signal: exitOnTermination(process) }
}

export const exitOnTermination =
  (process: ProgramContext) =>
  (signal: string): void => {
    if (signal === 'SIGTERM' || signal === 'SIGINT') process.exit(0)
  }

/** Parses the query string of a request path. As in Go, the first value of a repeated parameter wins. */
export function parseQuery(path: string): Readonly<Record<string, string>> {
  const found: Record<string, string> = {}
  const query = path.includes('?') ? path.slice(path.indexOf('?') + 1) : ''
  for (const pair of query.split('&')) {
    const at = pair.includes('=') ? pair.indexOf('=') : pair.length
    const name = decodeQueryComponent(pair.slice(0, at))
    if (name !== '' && !Object.hasOwn(found, name)) setOwn(found, name, decodeQueryComponent(pair.slice(at + 1)))
  }
  return found
}

/** Text with invalid percent-encoding is returned unchanged. */
const decodeQueryComponent = (encoded: string): string => percentDecode(encoded.replaceAll('+', ' ')) ?? encoded
