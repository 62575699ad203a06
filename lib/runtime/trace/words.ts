// Matches messages and log events against search terms. A record matches if every term occurs in its addresses, kind, name or summary.

import type { MessageRecord, NoteRecord } from './record.js'

export const wordsOf = (text: string): readonly string[] => text.toLowerCase().split(/\s+/).filter(Boolean)

export function hasWords(record: MessageRecord | NoteRecord, words: readonly string[]): boolean {
  if (words.length === 0) return true
  const said =
    record.what === 'note'
      ? `${record.address} ${record.event}`
      : `${record.from} ${record.to} ${record.kind} ${record.type} ${record.text}`
  const all = said.toLowerCase()
  return words.every(word => all.includes(word))
}
