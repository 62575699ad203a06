// Shortens a sequence diagram: joins the messages of a broadcast, and folds repeated messages into one row.
//
// Guarantee: no message is dropped. A message is never folded if it is delayed, changes its receiver's state or is
// among the last rows.

import type { FoldRow, MessageRow, SequenceRow } from './rows.js'

const unfoldedTailRows = 3

export function mergeBroadcasts(rows: readonly SequenceRow[]): SequenceRow[] {
  const joined: SequenceRow[] = []
  for (const row of rows) {
    const last = joined.at(-1)
    if (row.what === 'message' && last?.what === 'message' && isSameBroadcast(last, row))
      joined[joined.length - 1] = { ...last, to: [...last.to, ...row.to], hasEffect: last.hasEffect || row.hasEffect }
    else joined.push(row)
  }
  return joined
}

const isSameBroadcast = (a: MessageRow, b: MessageRow): boolean =>
  a.atUs === b.atUs &&
  a.from === b.from &&
  a.type === b.type &&
  a.role === b.role &&
  a.text === b.text &&
  a.delay === b.delay &&
  !a.to.some(({ address }) => address === b.to[0]?.address)

export function foldRepeats(rows: readonly SequenceRow[]): SequenceRow[] {
  const foldable = findFoldableRows(rows)
  const result: SequenceRow[] = []
  let run: MessageRow[] = []
  for (const row of rows) {
    if (row.what === 'message' && foldable.has(row)) {
      run.push(row)
      continue
    }
    const [first, second] = run
    if (first !== undefined)
      result.push(second ? { what: 'fold', key: `fold ${run.at(-1)?.key}`, atUs: first.atUs, rows: run } : first)
    run = []
    result.push(row)
  }
  return result
}

/**
 * Returns the message rows that may be folded. The request of a visible response stays visible too. A request to a
 * single actor that fails with a repeated error counts as a repeat, whatever its content.
 */
function findFoldableRows(rows: readonly SequenceRow[]): Set<MessageRow> {
  const repeats = findRepeats(rows.slice(0, -unfoldedTailRows))
  const responses = new Map<string, MessageRow>()
  for (const row of rows.toReversed()) {
    if (row.what !== 'message') continue
    for (const { address } of row.to) {
      const route = row.role === 'request' ? `${row.from} ${address} ${row.type}` : `${address} ${row.from} ${row.type}`
      const response = row.role === 'request' ? responses.get(route) : undefined
      if (response !== undefined && !repeats.has(response)) repeats.delete(row)
      else if (response?.role === 'error' && row.to.length === 1) repeats.add(row)
      if (row.role === 'request') responses.delete(route)
      else responses.set(route, row)
    }
    if (row.hasEffect || row.delay !== undefined) repeats.delete(row)
  }
  return repeats
}

/**
 * A message is a repeat if an equal one came before. As long as no state changes, numbers may differ too, because
 * heartbeats often carry a counter or a time.
 */
function findRepeats(rows: readonly SequenceRow[]): Set<MessageRow> {
  const repeats = new Set<MessageRow>()
  const [seen, seenSinceChange] = [new Set<string>(), new Set<string>()]
  for (const row of rows) {
    if (row.what !== 'message') {
      seenSinceChange.clear()
      continue
    }
    const route = `${row.from} ${row.to.map(({ address, isLost }) => `${address} ${isLost}`)} ${row.type} ${row.role}`
    const [exact, similar] = [`${route} ${row.text}`, `${route} ${row.text.replace(/[\d.]+/g, '0')}`]
    if (seen.has(exact) || seenSinceChange.has(similar)) repeats.add(row)
    seen.add(exact)
    seenSinceChange.add(similar)
  }
  return repeats
}

/** Counts a fold's messages by type, including responses, and those that were lost. */
export function countFoldedMessages({ rows }: FoldRow): {
  readonly types: ReadonlyMap<string, number>
  readonly lost: number
} {
  const types = new Map<string, number>()
  for (const { type, to } of rows) types.set(type, (types.get(type) ?? 0) + to.length)
  return { types, lost: rows.reduce((sum, { to }) => sum + to.filter(({ isLost }) => isLost).length, 0) }
}
