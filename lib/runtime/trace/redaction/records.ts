// Removes what is private from a trace record. Every trace passes through here before it leaves the process.

import type { MessageRecord, NoteRecord, TraceRecord } from '../record.js'
import { redactObject } from './objects.js'
import { hidePrivateText } from './private-text.js'
import { concealQueries } from './queries.js'

/**
 * The text of messages to and from these addresses is removed. The I/O ports handle tokens, passwords, encryption keys
 * and the audit log. Containers and their runtimes handle variables, commands and output.
 */
const privateAddressPattern = /:(secrets|named-files|local-grpc)$|\/(containers|shim|runc|container-\w+)(:|$)/

export function redactRecord(record: TraceRecord): TraceRecord {
  switch (record.what) {
    case 'message':
      return redactMessage(record)
    case 'watch':
      return { ...record, text: concealQueries(record.text) }
    case 'object':
      return record.object === null ? record : { ...record, object: redactObject(record.object) }
    case 'note':
      return redactNote(record)
    case 'history':
      return record.entry.type === 'action' ? hidePrivateText(record) : record
    case 'calls':
    case 'deed':
    case 'verdict':
      return hidePrivateText(record)
    default:
      return record
  }
}

function redactMessage(message: MessageRecord): MessageRecord {
  const { text, from, to } = message
  const isPrivate = text !== '' && (privateAddressPattern.test(from) || privateAddressPattern.test(to))
  const publicText = isPrivate ? '' : concealQueries(text)
  return publicText === text ? message : { ...message, text: publicText }
}

/** A kubelet logs the output of a hook that has failed. */
function redactNote(note: NoteRecord): NoteRecord {
  if (!note.address.endsWith('/kubelet')) return note
  const { output: _, ...fields } = note.fields
  return { ...note, fields }
}
