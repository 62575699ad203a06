// Conformance cases for the guarantees that the API server needs from watches:
// - Every change in the range is delivered once and in order, from a given revision or from now on, even across an
//   interruption.
// - A watch from a compacted revision fails.
// - A watch on all keys reaches every revision.

import {
  bytesToText,
  del,
  endOf,
  eventLinesOf,
  findOrderViolations,
  mustSucceed,
  projectOnto,
  put,
  type StorageCase,
  type StorageHarness,
  waitForEvents,
  write
} from './harness.js'

const ok = { ok: true, value: null }
const everyKey = { key: '\0', end: '\0' }

async function commit(storage: StorageHarness, ...ops: Parameters<typeof write>): Promise<number> {
  const [type, body] = write(...ops)
  return (await mustSucceed(storage, type, body)).revision
}

/**
 * A watch "from now" starts at the revision of the member that serves it, which may lag behind the member that
 * acknowledged a write.
 */
const waitForRevision = (storage: StorageHarness, key: string, revision: number): Promise<void> =>
  storage.until(`the member reaches revision ${revision}`, async () => {
    const read = await storage.ask('range', { key, serializable: true })
    return read.ok && read.value.revision >= revision
  })

export const watchCases: readonly StorageCase[] = [
  {
    name: 'a watch from now receives only later puts and deletes in its range',
    async run(t, storage, { key, revision: r }) {
      await waitForRevision(storage, key('b1'), await commit(storage, put(key('b1'), 'before')))
      t.strictSame(await storage.watch('now', { key: key('b'), end: key('c'), startRevision: 0 }), ok)
      await commit(storage, put(key('a')))
      await commit(storage, put(key('b1'), 'after'))
      await commit(storage, put(key('c')))
      await commit(storage, del(key('b1')))
      await commit(storage, put(key('b1'), 'again'))
      t.strictSame(await waitForEvents(storage, 'now', 3), [
        `put ${key('b1')} after @${r + 3}`,
        `delete ${key('b1')} @${r + 5}`,
        `put ${key('b1')} again @${r + 6}`
      ])
      t.strictSame(findOrderViolations(await storage.seen('now')), [])
    }
  },
  {
    name: 'a watch from an old revision receives the history and then new events, without gaps or duplicates',
    async run(t, storage, { key, all, revision: r }) {
      await commit(storage, put(key('a'), '1'))
      await commit(storage, put(key('a'), '2'), put(key('b'), '2'))
      await commit(storage, del(key('b')))
      t.strictSame(await storage.watch('past', { ...all, startRevision: r + 2 }), ok)
      t.strictSame(await storage.watch('one', { key: key('b'), startRevision: r + 1 }), ok)
      await waitForEvents(storage, 'past', 3)
      await commit(storage, put(key('c'), '4'))
      t.strictSame(await waitForEvents(storage, 'past', 4), [
        `put ${key('a')} 2 @${r + 2}`,
        `put ${key('b')} 2 @${r + 2}`,
        `delete ${key('b')} @${r + 3}`,
        `put ${key('c')} 4 @${r + 4}`
      ])
      t.strictSame(await waitForEvents(storage, 'one', 2), [
        `put ${key('b')} 2 @${r + 2}`,
        `delete ${key('b')} @${r + 3}`
      ])
      t.strictSame(findOrderViolations(await storage.seen('past')), [])
    }
  },
  {
    name: 'a revision is never split across batches, and its events are in the order of its operations',
    async run(t, storage, { key, all, revision: r }) {
      await storage.watch('live', { ...all, startRevision: r + 1 })
      const names = Array.from({ length: 100 }, (_, at) => key(String((at * 37) % 100)))
      await commit(storage, ...names.map(name => put(name)))
      await commit(storage, ...names.map(name => del(name)))
      await storage.watch('past', { ...all, startRevision: r + 1 })
      for (const name of ['live', 'past']) {
        const lines = await waitForEvents(storage, name, 200)
        t.strictSame(lines, [
          ...names.map(name => `put ${name} v @${r + 1}`),
          ...names.map(name => `delete ${name} @${r + 2}`)
        ])
        for (const at of [r + 1, r + 2]) {
          const containing = (await storage.seen(name)).batches.filter(batch =>
            batch.events.some(event => event.kv.modRevision === at)
          )
          t.equal(containing.length, 1, `the watch ${name} receives revision ${at} in one batch`)
        }
      }
    }
  },
  {
    name: "events include the key's revisions and version, and its previous value on request",
    async run(t, storage, { key, revision: r }) {
      await storage.watch('prev', { key: key('a'), startRevision: r + 1, prevKv: true })
      await storage.watch('plain', { key: key('a'), startRevision: r + 1 })
      await commit(storage, put(key('a'), '1'))
      await commit(storage, put(key('a'), '2'))
      await commit(storage, del(key('a')))
      await waitForEvents(storage, 'prev', 3)
      await waitForEvents(storage, 'plain', 3)
      const first = { key: key('a'), value: '1', createRevision: r + 1, modRevision: r + 1, version: 1, lease: 0 }
      const second = { ...first, value: '2', modRevision: r + 2, version: 2 }
      const tombstone = { key: key('a'), value: '', createRevision: 0, modRevision: r + 3, version: 0, lease: 0 }
      const events = async (name: string) =>
        (await storage.seen(name)).batches.flatMap(batch => bytesToText(batch.events) as { prev?: object }[])
      const expected = [
        { type: 'put', kv: first },
        { type: 'put', kv: second, prev: first },
        { type: 'delete', kv: tombstone, prev: second }
      ]
      t.strictSame(projectOnto(await events('prev'), expected), expected)
      t.notOk((await events('prev'))[0]?.prev, 'the first put has no previous value')
      t.notOk(
        (await events('plain')).some(event => event.prev),
        'previous values are omitted unless requested'
      )
    }
  },
  {
    name: 'a watch from a future revision receives nothing before that revision',
    async run(t, storage, { key, all, revision: r }) {
      t.strictSame(await storage.watch('future', { ...all, startRevision: r + 3 }), ok)
      for (const value of ['1', '2', '3', '4']) await commit(storage, put(key('a'), value))
      t.strictSame(await waitForEvents(storage, 'future', 2), [
        `put ${key('a')} 3 @${r + 3}`,
        `put ${key('a')} 4 @${r + 4}`
      ])
    }
  },
  {
    name: 'a watch from a compacted revision fails before any event, and one from a retained revision works',
    async run(t, storage, { key, all, revision: r }) {
      for (const value of ['1', '2', '3']) await commit(storage, put(key('a'), value))
      await mustSucceed(storage, 'compact', { revision: r + 2 })
      await storage.until(
        'the member has compacted',
        async () => !(await storage.ask('range', { ...all, revision: r + 1, serializable: true })).ok
      )
      // etcd first accepts the watch, and then cancels it as compacted.
      const opened = await storage.watch('gone', { ...all, startRevision: r + 1 })
      if (opened.ok) {
        await storage.until('the watch ends', async () => (await endOf(storage, 'gone')) !== null)
        t.hasStrict(await endOf(storage, 'gone'), { code: 'compacted' })
        t.strictSame(eventLinesOf(await storage.seen('gone')), [])
      } else t.hasStrict(opened.error, { code: 'compacted', definite: true })
      t.strictSame(await storage.watch('there', { ...all, startRevision: r + 2 }), ok)
      t.strictSame(await waitForEvents(storage, 'there', 2), [
        `put ${key('a')} 2 @${r + 2}`,
        `put ${key('a')} 3 @${r + 3}`
      ])
      t.equal(await endOf(storage, 'there'), null, 'the watch stays open')
    }
  },
  {
    name: 'a compaction does not affect a watch that is up to date',
    async run(t, storage, { key, all, revision: r }) {
      await storage.watch('on', { ...all, startRevision: r + 1 })
      for (const value of ['1', '2']) await commit(storage, put(key('a'), value))
      await waitForEvents(storage, 'on', 2)
      await mustSucceed(storage, 'compact', { revision: r + 2 })
      await commit(storage, put(key('a'), '3'))
      t.strictSame((await waitForEvents(storage, 'on', 3)).at(-1), `put ${key('a')} 3 @${r + 3}`)
    }
  },
  {
    name: 'a watch that is reopened after its last revision neither misses nor repeats events',
    async run(t, storage, { key, all, revision: r }) {
      const count = 60
      const writing = (async () => {
        for (let at = 1; at <= count; at++) await commit(storage, put(key('a'), String(at)), put(key('b'), String(at)))
      })()
      const lines: string[] = []
      let from = r
      for (let round = 1; from < r + count; round++) {
        const name = `round ${round}`
        await storage.watch(name, { ...all, startRevision: from + 1 }, { window: 2 })
        await storage.until(
          `the watch of ${name} receives an event`,
          async () => eventLinesOf(await storage.seen(name)).length > 0
        )
        const seen = await storage.seen(name)
        await storage.closeWatch(name)
        t.strictSame(findOrderViolations(seen), [])
        lines.push(...eventLinesOf(seen))
        from = (seen.batches.at(-1) as { revision: number }).revision
      }
      await writing
      t.strictSame(
        lines,
        Array.from({ length: count }, (_, at) =>
          ['a', 'b'].map(name => `put ${key(name)} ${at + 1} @${r + 1 + at}`)
        ).flat()
      )
    }
  },
  {
    name: 'a slow watcher does not block others, and receives everything once it reads',
    async run(t, storage, { key, all, revision: r }) {
      const count = 120
      await storage.watch('slow', { ...all, startRevision: r + 1 }, { window: 2, held: true })
      await storage.watch('fast', { ...all, startRevision: r + 1 })
      const value = 'x'.repeat(20_000)
      for (let at = 0; at < count; at += 20) {
        await Promise.all(Array.from({ length: 20 }, (_, more) => commit(storage, put(key(String(at + more)), value))))
      }
      t.equal((await waitForEvents(storage, 'fast', count)).length, count)
      t.strictSame(eventLinesOf(await storage.seen('slow')), [])
      await storage.release('slow')
      const revisions = async (name: string) =>
        (await storage.seen(name)).batches.flatMap(batch => batch.events.map(event => event.kv.modRevision))
      await waitForEvents(storage, 'slow', count)
      t.strictSame(
        await revisions('slow'),
        Array.from({ length: count }, (_, at) => r + 1 + at)
      )
      t.strictSame(findOrderViolations(await storage.seen('slow')), [])
    }
  },
  {
    name: 'a watch on all keys reaches every acknowledged revision',
    async run(t, storage, { key, revision: r }) {
      await storage.watch('every', { ...everyKey, startRevision: r + 1 })
      const watchRevision = async (): Promise<number> => (await storage.seen('every')).batches.at(-1)?.revision ?? 0
      for (let round = 1; round <= 3; round++) {
        await commit(storage, put(key('a'), 'x'), put(key('b'), 'y'))
        const { revision } = await mustSucceed(storage, 'revision')
        await storage.until(`the watch reaches revision ${revision}`, async () => (await watchRevision()) >= revision)
        t.equal(await watchRevision(), r + round, 'the watch does not report a future revision')
      }
      t.strictSame(findOrderViolations(await storage.seen('every')), [])
    }
  }
]
