// The filter that starts and completes the audit record of a request. Only HTTP requests wait for the audit log, and
// only if the log is in a blocking mode.

import { errors } from '../../object/index.js'
import type { AuditLog } from '../audit/audit-log.js'
import type { Filter } from './filter.js'

export function audit({ audit: log }: { audit: AuditLog | undefined }): Filter {
  if (log === undefined) return {}
  return {
    *before(exchange) {
      const { origin, incoming } = exchange
      const audited = log.receive(incoming, origin.by === 'http' ? origin.request : undefined)
      if (audited !== undefined) exchange.responseHeaders = { 'audit-id': audited.id }
      incoming.auditRecord = audited
      if (origin.by !== 'http' || (yield* log.waitForDelivery())) return
      incoming.auditRecord = undefined // Write no further audit events for this request.
      throw errors.internalError('failed to store audit event')
    },
    *after({ origin, incoming, answer: response }) {
      if (response === undefined) return
      incoming.auditRecord?.recordResponse(response.reply)
      if (origin.by === 'http') yield* log.waitForDelivery()
    },
    end({ origin, incoming }) {
      if (origin.by === 'http') incoming.auditRecord?.complete()
    }
  }
}
