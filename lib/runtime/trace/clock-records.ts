// Reads the cluster's clock from a clock record, and keeps a list of such records within its limit.
//
// Every step of an advance has a record, and every time that is shown depends on all earlier ones. So old records are
// thinned out instead of evicted. The clock stays exact at each remaining record, and between advances.

import type { ClockRecord } from './record.js'

export const clockRecordsMax = 8192

/** Returns the time on the cluster's clock at a trace time, if the clock has not been changed since the record. */
export function readClockMs({ atUs, clusterMs, scale }: ClockRecord, us: number): number {
  return clusterMs + ((us - atUs) / 1000) * scale
}

/**
 * Returns the records, which must be in time order, without the least significant ones if there are too many. The first
 * and the last always remain.
 */
export function thinClockRecords<T extends ClockRecord>(records: T[], max = clockRecordsMax): T[] {
  if (records.length <= max) return records
  // Only every second record is a candidate, so that each error is measured against neighbours that remain.
  const candidates: { readonly index: number; readonly error: number }[] = []
  for (let index = 1; index < records.length - 1; index += 2)
    candidates.push({ index, error: errorWithout(records, index) })
  candidates.sort((a, b) => a.error - b.error)
  const dropped = new Set(candidates.slice(0, Math.ceil(candidates.length / 2)).map(({ index }) => index))
  if (dropped.size === 0) return records
  const kept = records.filter((_, index) => !dropped.has(index))
  return thinClockRecords(kept, max)
}

/** Returns how wrong the clock would be without a record, multiplied by how long it would be wrong. */
function errorWithout(records: readonly ClockRecord[], index: number): number {
  const previous = records[index - 1] as ClockRecord
  const record = records[index] as ClockRecord
  const next = records[index + 1] as ClockRecord
  // The start and the end of an advance go last.
  if (record.isAdvancing !== previous.isAdvancing) return Number.MAX_VALUE
  const errorMsAt = (us: number): number => Math.abs(readClockMs(record, us) - readClockMs(previous, us))
  return Math.max(errorMsAt(record.atUs), errorMsAt(next.atUs)) * (next.atUs - record.atUs)
}
