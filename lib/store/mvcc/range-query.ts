// Defines range queries, and filters, sorts and limits their results exactly as etcd does (Range in
// server/etcdserver/apply.go).

import { compareBytes, decodePackedValue, unreachable } from '../../runtime/std/index.js'
import { emptyValue, type KeyValue } from './key-value.js'

export const sortTargets = ['key', 'version', 'create', 'mod', 'value'] as const
export const sortOrders = ['none', 'ascend', 'descend'] as const
export type SortTarget = (typeof sortTargets)[number]
export type SortOrder = (typeof sortOrders)[number]

export interface RangeQuery {
  readonly key: string
  readonly end?: string | undefined
  /** The revision to read at. If it is 0 or absent, the current revision is used. */
  readonly revision?: number | undefined
  /** The maximum number of keys to return. If it is 0 or absent, there is no limit. */
  readonly limit?: number | undefined
  readonly keysOnly?: boolean | undefined
  readonly countOnly?: boolean | undefined
  /** Ties are returned in key order. */
  readonly sortOrder?: SortOrder | undefined
  readonly sortTarget?: SortTarget | undefined
  /** Each of these four bounds is ignored if it is 0 or absent. */
  readonly minModRevision?: number | undefined
  readonly maxModRevision?: number | undefined
  readonly minCreateRevision?: number | undefined
  readonly maxCreateRevision?: number | undefined
}

export interface RangeResult {
  readonly kvs: readonly KeyValue[]
  /** The number of keys in the range, regardless of the limit and the revision bounds. */
  readonly count: number
  readonly more: boolean
}

/** Returns how many keys from the start of the range must be read to compute the result. */
export function keysNeededFor(query: RangeQuery): number {
  if (query.countOnly === true) return 0
  const limit = limitOf(query)
  if (isSortedOrFiltered(query)) return needsFullRange(query) ? Number.POSITIVE_INFINITY : limit + 1
  return limit
}

/** `kvs` must hold as many keys from the start of the range as `keysNeededFor` returned. */
export function buildRangeResult(query: RangeQuery, kvs: KeyValue[], count: number): RangeResult {
  if (!isSortedOrFiltered(query) || query.countOnly === true) {
    const returned = query.keysOnly === true ? kvs.map(withoutValue) : kvs
    return { kvs: returned, count, more: query.countOnly !== true && count > kvs.length }
  }
  const matching = sortKeyValues(query, kvs.filter(revisionFilterOf(query)))
  const limited = matching.slice(0, limitOf(query))
  return {
    kvs: query.keysOnly === true ? limited.map(withoutValue) : limited,
    count,
    more: matching.length > limited.length
  }
}

const limitOf = ({ limit }: RangeQuery): number =>
  limit === undefined || limit === 0 ? Number.POSITIVE_INFINITY : limit
const withoutValue = ({ key, createRevision, modRevision, version, lease }: KeyValue): KeyValue => ({
  key,
  value: emptyValue,
  createRevision,
  modRevision,
  version,
  lease
})

const isSortedOrFiltered = (query: RangeQuery): boolean =>
  needsFullRange(query) || (query.sortTarget ?? 'key') !== 'key'

/**
 * Whether the whole range must be filtered and sorted before the limit applies. If a query has a sort target but no
 * order, etcd sorts only the first limit + 1 keys.
 */
const needsFullRange = ({
  sortOrder,
  minModRevision,
  maxModRevision,
  minCreateRevision,
  maxCreateRevision
}: RangeQuery): boolean =>
  (sortOrder ?? 'none') !== 'none' ||
  (minModRevision ?? 0) !== 0 ||
  (maxModRevision ?? 0) !== 0 ||
  (minCreateRevision ?? 0) !== 0 ||
  (maxCreateRevision ?? 0) !== 0

function revisionFilterOf(query: RangeQuery): (kv: KeyValue) => boolean {
  const modMin = query.minModRevision ?? 0
  const modMax = query.maxModRevision || Number.POSITIVE_INFINITY
  const createMin = query.minCreateRevision ?? 0
  const createMax = query.maxCreateRevision || Number.POSITIVE_INFINITY
  return ({ modRevision, createRevision }) =>
    modRevision >= modMin && modRevision <= modMax && createRevision >= createMin && createRevision <= createMax
}

function sortKeyValues({ sortTarget = 'key', sortOrder = 'none' }: RangeQuery, kvs: KeyValue[]): KeyValue[] {
  if (sortTarget === 'key') return sortOrder === 'descend' ? kvs.reverse() : kvs // The input is already sorted by key.
  const sign = sortOrder === 'descend' ? -1 : 1
  return kvs.sort((a, b) => sign * compareBy(sortTarget, a, b))
}

function compareBy(target: Exclude<SortTarget, 'key'>, a: KeyValue, b: KeyValue): number {
  switch (target) {
    case 'version':
      return a.version - b.version
    case 'create':
      return a.createRevision - b.createRevision
    case 'mod':
      return a.modRevision - b.modRevision
    case 'value':
      return compareBytes(decodePackedValue(a.value), decodePackedValue(b.value))
    default:
      return unreachable(target)
  }
}
