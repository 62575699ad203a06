// Defines the kinds of work that have a price, and computes a cost from a price and a size.

export type Encoding = 'Json' | 'Protobuf'

export type PricedWork =
  // The API server's work for one request, including its authentication and its response.
  | `${'get' | 'create' | 'update' | 'patch' | 'apply' | 'delete'}${Encoding}`
  /** A list without its items. */
  | 'list'
  /** One item that a list returns, or that a watch begins with. */
  | `listItem${Encoding}`
  /** One item that a list's selector excludes. */
  | 'listSkip'
  /** A watch without its events. */
  | 'watch'
  /** A request that flow control rejects. */
  | 'reject'
  /** Each API server decodes each change for its watch cache. */
  | 'cacheEvent'
  /** An API server encodes a change once for all watchers. */
  | `encodeEvent${Encoding}`
  /** An API server sends a change to one watcher. */
  | 'sendEvent'
  /** An API server finds that one watcher's selector excludes a change. */
  | 'skipEvent'
  /** The store's work for one read, and each member's work for one write. */
  | 'storeRead'
  | 'storeWrite'
  /** An informer decodes and stores one item of a list. */
  | 'informerItem'
  /** An informer receives one change, and passes it to its handlers. */
  | 'informerEvent'
  /** The scheduler's work for one pod, and for each node that it considers for that pod. */
  | 'schedulePod'
  | 'scheduleNode'

/** The CPU time in ms: a fixed part, a part for each kB of `fields`, and a part for each kB of `data`. */
export type Price = readonly [ms: number, msPerFieldsKb: number, msPerDataKb: number]

export type Prices = Readonly<Record<PricedWork, Price>>

/** The size of objects as JSON. A kB of many small fields takes longer to process than a kB of one string. */
export interface ObjectSize {
  readonly fieldsKb: number
  readonly dataKb: number
}

const noSize: ObjectSize = { fieldsKb: 0, dataKb: 0 }

/** ConfigMaps and Secrets count as data, and all other resources as fields. */
export const sizeOf = (resource: string, jsonBytes: number): ObjectSize =>
  resource === 'configmaps' || resource === 'secrets'
    ? { fieldsKb: 0, dataKb: jsonBytes / 1000 }
    : { fieldsKb: jsonBytes / 1000, dataKb: 0 }

/** Returns the CPU time for `count` pieces of work, whose objects together have the given size. */
export const costMs = ([ms, msPerFieldsKb, msPerDataKb]: Price, size = noSize, count = 1): number =>
  ms * count + msPerFieldsKb * size.fieldsKb + msPerDataKb * size.dataKb
