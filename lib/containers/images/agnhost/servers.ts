// The simple servers of agnhost, most of which return fixed responses.

import type { Flow } from '../../../runtime/actor/index.js'
import { Arguments } from '../arguments.js'
import type { Answer, Process, Running } from '../program.js'
import { answering, ending, json, parametersOf, redirect, text } from '../web/answers.js'
import { endingOf, typesByEnding } from '../web/mime.js'
import { requestPath } from '../web/request-path.js'
import { escapeHtml } from '../web/welcome.js'
import { certificateIn } from './certificate.js'

const encoder = new TextEncoder()
const aliveMs = 10_000

/** Reports healthy for ten seconds, and unhealthy after that. */
export function liveness(process: Process, _args: readonly string[]): Running {
  const startedMs = process.nowMs
  return answering(process, 8080, ({ path }) => {
    const seconds = (process.nowMs - startedMs) / 1000
    switch (path.split('?', 1)[0]) {
      case '/started':
        return text(200, `${seconds}s`)
      case '/healthz':
        return seconds * 1000 > aliveMs ? text(500, `error: ${seconds}`) : text(200, 'ok')
      case '/redirect':
        return redirect(302, parametersOf(path).loc ?? '/')
      default:
        return text(404, '404 page not found\n')
    }
  })
}

export function serveHostname(process: Process, args: readonly string[]): Running {
  const flags = new Arguments(args, 'port', 'tcp udp http close')
  const port = flags.number('port', 9376)
  const { hostname } = process.pod
  process.out(`Serving on port ${port}.`)
  if (flags.is('tcp')) process.say('TCP', port, encoder.encode(hostname))
  if (flags.is('udp')) process.say('UDP', port, encoder.encode(hostname))
  if (flags.is('tcp') || flags.is('udp')) return { signal: ending(process) }
  return answering(process, port, () => text(200, hostname))
}

/**
 * Distinguishes HTML from plain text like Go's http.DetectContentType. `porter` uses this when it serves the value of
 * each SERVE_PORT_NNNN variable on that port.
 */
const sniffed = (body: string): string =>
  `text/${/^\s*<(!doctype html|html|head|script|iframe|h1|div|font|table|a|style|title|b|body|br|p|!--)[\s>]/i.test(body) ? 'html' : 'plain'}; charset=utf-8`

export function* porter(process: Process, args: readonly string[]): Flow<Running> {
  const flags = new Arguments(args, '', 'json-response')
  const bodies = new Map<number, string>()
  for (const [name, value] of Object.entries(process.env)) {
    const [, transport = '', digits = ''] = /^SERVE_(?:(TCP|UDP|TLS|SCTP)_)?PORT_(\d+)$/.exec(name) ?? []
    const port = Number(digits)
    if (digits === '') continue
    if (transport === 'UDP') process.say('UDP', port, encoder.encode(value))
    else if (transport === 'SCTP') process.err(`server on port "${port}" failed: SCTP is not supported by this stand-in`)
    else {
      const { CERT_FILE = 'localhost.crt', KEY_FILE = 'localhost.key' } = process.env
      const tls = transport === 'TLS' ? yield* certificateIn(process, CERT_FILE, KEY_FILE) : undefined
      bodies.set(port, value)
      if (typeof tls === 'string') process.err(`server on port "${port}" failed: ${tls}`)
      else process.listenHttp(port, tls)
    }
  }
  const http = ({ method, localPort = 0 }: { readonly method: string; readonly localPort?: number }): Answer => {
    const body = bodies.get(localPort) ?? ''
    return flags.is('json-response') ? json({ Method: method, Body: body }) : text(200, body, sniffed(body))
  }
  return { http, signal: ending(process) }
}

/** Receives audit events from an API server's webhook backend, and prints one per line. */
export function auditProxy(process: Process, _args: readonly string[]): Running {
  return answering(process, 8080, ({ body }) => {
    try {
      const { items = [] } = JSON.parse(new TextDecoder().decode(body)) as { readonly items?: readonly object[] }
      for (const event of items) process.out(JSON.stringify({ kind: 'Event', apiVersion: 'audit.k8s.io/v1', ...event }))
      return text(200, '')
    } catch {
      process.err('failed decoding buf')
      return text(500, '')
    }
  })
}

export function fakeGitServer(process: Process, _args: readonly string[]): Running {
  return answering(process, 8000, () => text(200, 'I am a fake git server'))
}

/** Serves any file in the container by its path. */
export function testWebserver(process: Process, args: readonly string[]): Running {
  return answering(process, new Arguments(args, 'port').number('port', 80), function* ({ path: target }): Flow<Answer> {
    const path = requestPath(target)
    const entry = path === undefined ? null : yield* process.look(path.replace(/(.)\/$/, '$1'))
    if (path === undefined || entry === null) return text(404, '404 page not found\n')
    if (entry.kind === 'file')
      return { status: 200, contentType: typesByEnding.get(endingOf(path)) ?? 'text/plain; charset=utf-8', body: entry.bytes }
    if (!path.endsWith('/')) return { ...text(301, ''), headers: { location: `${path}/` } }
    const links = entry.names.map(name => `<a href="${encodeURIComponent(name)}">${escapeHtml(name)}</a>\n`)
    return text(200, `<pre>\n${links.join('')}</pre>\n`, 'text/html; charset=utf-8')
  })
}
