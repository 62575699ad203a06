// Writes audit events to the file of `--audit-log-path`, as JSON lines or in the legacy text format from before 1.8
// (apiserver, pkg/audit/format.go).

import { type LogRotation, namedFilesPort } from '../../../io/named-files/index.js'
import { ask, type Flow } from '../../../runtime/actor/index.js'
import { writeJson } from '../../object/index.js'
import type { ServerContext } from '../context/context.js'
import type { AuditEvent, Delivery, Outlet } from './event-queue.js'

export interface LogSettings {
  /** `-` means standard output. */
  readonly path: string
  readonly rotation: LogRotation
  readonly format: 'json' | 'legacy'
  readonly delivery: Delivery
}

const writeTimeoutMs = 10_000

export const logOutlet = (ctx: ServerContext, { path, rotation, format }: LogSettings): Outlet => ({
  plugin: 'log',
  deliveriesMax: 1, // One write at a time keeps the lines in order.
  lineOf: format === 'json' ? event => `${writeJson(event)}\n` : event => `${legacyLine(event)}\n`,
  *deliver(lines): Flow<string | undefined> {
    const said = yield* ask(ctx.port(namedFilesPort), writeTimeoutMs, 'append', { path, text: lines.join(''), rotation })
    return said.ok ? undefined : said.error.detail
  }
})

interface Somebody {
  readonly username?: string
  readonly groups?: readonly string[]
}

export function legacyLine(event: AuditEvent): string {
  const of = <T>(field: string): T | undefined => event[field] as T | undefined
  const { username = '', groups = [] } = of<Somebody>('user') ?? {}
  const as = of<Somebody>('impersonatedUser')
  const quoted = (texts: readonly string[]): string => texts.map(text => JSON.stringify(text)).join(',')
  const values = {
    id: of<string>('auditID'),
    stage: of<string>('stage'),
    ip: of<readonly string[]>('sourceIPs')?.[0] ?? '<unknown>',
    method: of<string>('verb'),
    user: username || '<none>',
    groups: username === '' || groups.length === 0 ? '<none>' : quoted(groups),
    as: as?.username ?? '<self>',
    asgroups: as?.groups === undefined ? '<lookup>' : quoted(as.groups),
    'user-agent': of<string>('userAgent') ?? '',
    namespace: of<{ namespace?: string }>('objectRef')?.namespace || '<none>',
    uri: of<string>('requestURI'),
    response: String(of<{ code?: number }>('responseStatus')?.code ?? '<deferred>')
  }
  // Like Go, omit trailing zeros from the fractional seconds.
  const time = String(event.requestReceivedTimestamp).replace(/\.?0+Z$/, 'Z')
  return `${time} AUDIT: ${Object.entries(values)
    .map(([name, value]) => `${name}=${JSON.stringify(value)}`)
    .join(' ')}`
}
