// Writes audit events to the file of `--audit-log-path`, as JSON lines or in the legacy text format from before 1.8
// (apiserver, pkg/audit/format.go).

import { type LogRotation, namedFilesPort } from '../../../io/config-and-log-files/index.js'
import { ask, type Flow } from '../../../runtime/actor/index.js'
import { writeJson } from '../../object/index.js'
import type { ServerContext } from '../context/actor-protocol.js'
import type { AuditBackend, AuditDeliveryOptions, AuditEvent } from './event-queue.js'

export interface AuditLogSettings {
  /** `-` means standard output. */
  readonly path: string
  readonly rotation: LogRotation
  readonly format: 'json' | 'legacy'
  readonly delivery: AuditDeliveryOptions
}

const writeTimeoutMs = 10_000

export const createLogBackend = (ctx: ServerContext, { path, rotation, format }: AuditLogSettings): AuditBackend => ({
  plugin: 'log',
  deliveriesMax: 1, // One write at a time keeps the lines in order.
  lineOf: format === 'json' ? event => `${writeJson(event)}\n` : event => `${legacyLine(event)}\n`,
  *deliver(lines): Flow<string | undefined> {
    const result = yield* ask(ctx.port(namedFilesPort), writeTimeoutMs, 'append', {
      path,
      text: lines.join(''),
      rotation
    })
    return result.ok ? undefined : result.error.detail
  }
})

interface AuditUser {
  readonly username?: string
  readonly groups?: readonly string[]
}

export function legacyLine(event: AuditEvent): string {
  const getField = <T>(field: string): T | undefined => event[field] as T | undefined
  const { username = '', groups = [] } = getField<AuditUser>('user') ?? {}
  const impersonated = getField<AuditUser>('impersonatedUser')
  const quoted = (texts: readonly string[]): string => texts.map(text => JSON.stringify(text)).join(',')
  const values = {
    id: getField<string>('auditID'),
    stage: getField<string>('stage'),
    ip: getField<readonly string[]>('sourceIPs')?.[0] ?? '<unknown>',
    method: getField<string>('verb'),
    user: username || '<none>',
    groups: username === '' || groups.length === 0 ? '<none>' : quoted(groups),
    as: impersonated?.username ?? '<self>',
    asgroups: impersonated?.groups === undefined ? '<lookup>' : quoted(impersonated.groups),
    'user-agent': getField<string>('userAgent') ?? '',
    namespace: getField<{ namespace?: string }>('objectRef')?.namespace || '<none>',
    uri: getField<string>('requestURI'),
    response: String(getField<{ code?: number }>('responseStatus')?.code ?? '<deferred>')
  }
  // Like Go, omit trailing zeros from the fractional seconds.
  const time = String(event.requestReceivedTimestamp).replace(/\.?0+Z$/, 'Z')
  return `${time} AUDIT: ${Object.entries(values)
    .map(([name, value]) => `${name}=${JSON.stringify(value)}`)
    .join(' ')}`
}
