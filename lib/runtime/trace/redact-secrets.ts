// Redacts the values of Secrets, because screenshots and saved traces are shared with other people.

import type { ObjectRecord } from './record.js'

/**
 * Keeps only the key names of a Secret's data. It also removes the annotations, which may hold a copy of the values.
 */
export function redactSecret(record: ObjectRecord): ObjectRecord {
  const { object } = record
  if (object?.kind !== 'Secret') return record
  const { data = {}, metadata, ...rest } = object
  const { annotations: _lastApplied, ...meta } = metadata
  const redactedData = Object.fromEntries(Object.keys(data).map(name => [name, '(not shown)']))
  return { ...record, object: { ...rest, metadata: meta, data: redactedData } }
}
