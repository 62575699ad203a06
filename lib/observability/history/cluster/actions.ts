// Converts between the history's entries for faults and actions, and the action records that the diagrams draw. Traces
// of earlier releases, and those of `kabuki explore`, have only the records.

import type { ActionRecord, HistoryRecord, TraceRecord } from '../../../runtime/trace/index.js'

/** Returns undefined unless the entry is the start of a fault or an action. */
export function actionOfEntry({ atUs, entry }: HistoryRecord): ActionRecord | undefined {
  const isFault = entry.type === 'fault' && entry.phase === 'began'
  const isAction = entry.type === 'action' && entry.failure === undefined
  if (!isFault && !isAction) return undefined
  const targets = [...new Set(entry.targets.flatMap(target => target.split('>')))]
  const isHarm = entry.type === 'fault' ? entry.isOperation !== true : entry.isHarm === true
  return { what: 'deed', atUs, deed: entry.action, text: entry.text, targets, isHarm }
}

export function entryOfAction({ atUs, deed, text, targets, isHarm }: ActionRecord, clusterMs: number): HistoryRecord {
  const id = `${deed}@${atUs} ${text}`
  const entry = { type: 'action', id, action: deed, text, targets, isHarm: isHarm || undefined } as const
  return { what: 'history', atUs, clusterMs, address: 'root/main', entry }
}

/** A trace of format 3 has each fault twice: as an entry and as an action record. This leaves out the record. */
export function withoutRepeatedFaults(records: readonly TraceRecord[]): readonly TraceRecord[] {
  const faults = new Set<string>()
  for (const record of records)
    if (record.what === 'history' && record.entry.type === 'fault') faults.add(record.entry.action)
  return records.filter(record => record.what !== 'deed' || !faults.has(record.deed))
}
