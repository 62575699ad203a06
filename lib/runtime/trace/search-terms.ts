// Matches messages and log events against search terms. A record matches if every term occurs in its addresses, kind,
// name or summary.

import type { MessageRecord, NoteRecord } from './record.js'

export const parseSearchTerms = (text: string): readonly string[] => text.toLowerCase().split(/\s+/).filter(Boolean)

export function matchesSearchTerms(record: MessageRecord | NoteRecord, terms: readonly string[]): boolean {
  if (terms.length === 0) return true
  const searchText =
    record.what === 'note'
      ? `${record.address} ${record.event}`
      : `${record.from} ${record.to} ${record.kind} ${record.type} ${record.text}`
  const lowerCaseText = searchText.toLowerCase()
  return terms.every(term => lowerCaseText.includes(term))
}
