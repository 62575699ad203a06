// The simple servers of agnhost, most of which return fixed responses.

import type { Flow } from '../../../runtime/actor/index.js'
import { GoFlags } from '../go-flags.js'
import type { ProgramContext, ProgramHandlers, ProgramResponse } from '../stand-in-program-interface.js'
import { escapeHtml } from '../web/default-pages.js'
import { exitOnTermination, jsonResponse, parseQuery, redirect, serveHttp, textResponse } from '../web/http-server.js'
import { extensionOf, mediaTypesByExtension } from '../web/mime.js'
import { normalizeRequestPath } from '../web/request-path.js'
import { loadCertificate } from './certificate.js'

const encoder = new TextEncoder()
const healthyMs = 10_000

/** Reports healthy for ten seconds, and unhealthy after that. */
export function liveness(process: ProgramContext, _args: readonly string[]): ProgramHandlers {
  const startedMs = process.nowMs
  return serveHttp(process, 8080, ({ path }) => {
    const seconds = (process.nowMs - startedMs) / 1000
    switch (path.split('?', 1)[0]) {
      case '/started':
        return textResponse(200, `${seconds}s`)
      case '/healthz':
        return seconds * 1000 > healthyMs ? textResponse(500, `error: ${seconds}`) : textResponse(200, 'ok')
      case '/redirect':
        return redirect(302, parseQuery(path).loc ?? '/')
      default:
        return textResponse(404, '404 page not found\n')
    }
  })
}

export function serveHostname(process: ProgramContext, args: readonly string[]): ProgramHandlers {
  const flags = new GoFlags(args, 'port', 'tcp udp http close')
  const port = flags.number('port', 9376)
  const { hostname } = process.pod
  process.out(`Serving on port ${port}.`)
  if (flags.is('tcp')) process.listenWithFixedReply('TCP', port, encoder.encode(hostname))
  if (flags.is('udp')) process.listenWithFixedReply('UDP', port, encoder.encode(hostname))
  if (flags.is('tcp') || flags.is('udp')) return { signal: exitOnTermination(process) }
  return serveHttp(process, port, () => textResponse(200, hostname))
}

/**
 * Distinguishes HTML from plain text like Go's http.DetectContentType. `porter` uses this when it serves the value of
 * each SERVE_PORT_NNNN variable on that port.
 */
const detectContentType = (body: string): string =>
  `text/${/^\s*<(!doctype html|html|head|script|iframe|h1|div|font|table|a|style|title|b|body|br|p|!--)[\s>]/i.test(body) ? 'html' : 'plain'}; charset=utf-8`

export function* porter(process: ProgramContext, args: readonly string[]): Flow<ProgramHandlers> {
  const flags = new GoFlags(args, '', 'json-response')
  const bodies = new Map<number, string>()
  for (const [name, value] of Object.entries(process.env)) {
    const [, transport = '', digits = ''] = /^SERVE_(?:(TCP|UDP|TLS|SCTP)_)?PORT_(\d+)$/.exec(name) ?? []
    const port = Number(digits)
    if (digits === '') continue
    if (transport === 'UDP') process.listenWithFixedReply('UDP', port, encoder.encode(value))
    else if (transport === 'SCTP')
      process.err(`server on port "${port}" failed: SCTP is not supported by this stand-in`)
    else {
      const { CERT_FILE = 'localhost.crt', KEY_FILE = 'localhost.key' } = process.env
      const tls = transport === 'TLS' ? yield* loadCertificate(process, CERT_FILE, KEY_FILE) : undefined
      bodies.set(port, value)
      if (typeof tls === 'string') process.err(`server on port "${port}" failed: ${tls}`)
      else process.listenHttp(port, tls)
    }
  }
  const http = ({
    method,
    localPort = 0
  }: {
    readonly method: string
    readonly localPort?: number
  }): ProgramResponse => {
    const body = bodies.get(localPort) ?? ''
    return flags.is('json-response')
      ? jsonResponse({ Method: method, Body: body })
      : textResponse(200, body, detectContentType(body))
  }
  return { http, signal: exitOnTermination(process) }
}

/** Receives audit events from an API server's webhook backend, and prints one per line. */
export function auditProxy(process: ProgramContext, _args: readonly string[]): ProgramHandlers {
  return serveHttp(process, 8080, ({ body }) => {
    try {
      const { items = [] } = JSON.parse(new TextDecoder().decode(body)) as { readonly items?: readonly object[] }
      for (const event of items) process.out(JSON.stringify({ kind: 'Event', apiVersion: 'audit.k8s.io/v1', ...event }))
      return textResponse(200, '')
    } catch {
      process.err('failed decoding buf')
      return textResponse(500, '')
    }
  })
}

export function fakeGitServer(process: ProgramContext, _args: readonly string[]): ProgramHandlers {
  return serveHttp(process, 8000, () => textResponse(200, 'I am a fake git server'))
}

/** Serves any file in the container by its path. */
export function testWebserver(process: ProgramContext, args: readonly string[]): ProgramHandlers {
  return serveHttp(
    process,
    new GoFlags(args, 'port').number('port', 80),
    function* ({ path: target }): Flow<ProgramResponse> {
      const path = normalizeRequestPath(target)
      const entry = path === undefined ? null : yield* process.readEntry(path.replace(/(.)\/$/, '$1'))
      if (path === undefined || entry === null) return textResponse(404, '404 page not found\n')
      if (entry.kind === 'file')
        return {
          status: 200,
          contentType: mediaTypesByExtension.get(extensionOf(path)) ?? 'text/plain; charset=utf-8',
          body: entry.bytes
        }
      if (!path.endsWith('/')) return { ...textResponse(301, ''), headers: { location: `${path}/` } }
      const links = entry.names.map(name => `<a href="${encodeURIComponent(name)}">${escapeHtml(name)}</a>\n`)
      return textResponse(200, `<pre>\n${links.join('')}</pre>\n`, 'text/html; charset=utf-8')
    }
  )
}
