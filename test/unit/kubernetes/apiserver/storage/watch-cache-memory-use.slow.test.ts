// Tests how much memory the watch cache uses for large objects.

import { randomBytes } from 'node:crypto'
import t from 'tap'
import { Catalogue } from '../../../../../lib/kubernetes/apiserver/resources/catalogue.js'
import {
  type Cacher,
  historyBytesMax,
  WatchCache
} from '../../../../../lib/kubernetes/apiserver/storage/watch-cache/watch-cache.js'
import { kinds } from '../../../../../lib/kubernetes/kinds/index.js'
import type { ApiObject } from '../../../../../lib/kubernetes/object/index.js'
import type { StoreEvent } from '../../../../../lib/store/storage/index.js'

const large = { metadata: { name: 'a' }, data: randomBytes(750_000).toString('base64') } as unknown as ApiObject

function put(cache: WatchCache, { prefix }: Cacher, value: Uint8Array) {
  const kv = { key: `${prefix}a`, value, modRevision: cache.revision + 1 }
  cache.apply(
    cache.shardOf(prefix),
    { revision: kv.modRevision, events: [{ type: 'put', kv } as StoreEvent] },
    0,
    () => undefined
  )
  return kv
}

t.test('the event histories of all kinds share one size limit, and a small history is not trimmed', async t => {
  const cache = new WatchCache(new Catalogue(kinds))
  const [small, ...others] = [...cache.cachers].slice(0, 4) as [Cacher, ...Cacher[]]
  for (let count = 0; count < 10; count++)
    put(cache, small, small.format.encode({ metadata: { name: 'a' } } as ApiObject))
  for (const cacher of others) {
    const value = cacher.format.encode(large)
    for (let count = 0; count < 50; count++) put(cache, cacher, value)
  }
  t.ok(others.reduce((sum, { historyBytes }) => sum + historyBytes, 0) < 2.05 * historyBytesMax)
  t.equal(small.eventsSince(0)?.length, 10)
})

t.test('a reloaded cache reuses unchanged entries instead of copying them', async t => {
  const cache = new WatchCache(new Catalogue(kinds))
  const [cacher] = [...cache.cachers] as [Cacher]
  const kv = put(cache, cacher, cacher.format.encode(large))
  const before = cacher.get(kv.key)
  cache.reset([cache.toCachedObject(kv)], 5)
  t.ok(before !== undefined && cacher.get(kv.key) === before)
  cache.reset([cache.toCachedObject({ ...kv, modRevision: 6 })], 6)
  t.equal(cacher.get(kv.key)?.revision, 6)
})
