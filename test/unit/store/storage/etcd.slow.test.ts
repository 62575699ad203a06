// Tests the `etcd-storage` actor against a real three-member etcd. It covers the conformance suite, two clusters on one
// etcd, coordinated compaction, and members that die or hang.

import t from 'tap'
import { skipUnlessLong } from '../../../support/long.js'
import { storageConformance } from './conformance.js'
import { fakeEtcd } from './fake-etcd-that-reports-version.js'
import { eventLinesOf, mustSucceed, put, type StorageHarness, write } from './harness.js'
import { findEtcd, RealEtcd } from './real-etcd.js'
import { startStorageOnThreads } from './threads-harness.js'

const found = findEtcd()
/** This equals the timeout of the API server's first attempt. */
const attemptMs = 1_000
const everyKey = { key: '\0', end: '\0', startRevision: 0 }

const address = 'control-0/etcd-storage'
const startStorage = (
  servers: readonly string[],
  prefix = '/registry',
  compactEveryMs = 0
): ReturnType<typeof startStorageOnThreads> =>
  startStorageOnThreads([{ address, actor: 'etcd-storage', args: { servers, prefix, compactEveryMs } }])

async function commit(storage: StorageHarness, key: string, value: string): Promise<number> {
  const [type, body] = write(put(key, value))
  return (await mustSucceed(storage, type, body)).revision
}

const waitUntilServing = (storage: StorageHarness): Promise<void> =>
  storage.until('the storage responds', async () => (await storage.ask('revision')).ok)

/**
 * Writes until `stopping` returns true. Like an API server, it checks whether an indeterminate write happened before it
 * retries.
 */
async function keepWriting(storage: StorageHarness, key: string, stopping: () => boolean): Promise<number> {
  for (let at = 1; ; at++) {
    const revision = (await storage.ask('range', { key }, attemptMs)) as {
      ok: true
      value: { kvs: { modRevision: number; value: Uint8Array }[] }
    }
    if (revision.ok && Number(Buffer.from(revision.value.kvs[0]?.value ?? '')) === at) continue
    const operand = revision.ok ? (revision.value.kvs[0]?.modRevision ?? 0) : -1
    const compares = [{ key, target: 'mod', result: 'equal', operand }]
    const wrote = await storage.ask('txn', { compares, success: [put(key, String(at))], failure: [] }, attemptMs)
    if (!wrote.ok || !wrote.value.succeeded) at--
    else if (stopping()) return at
  }
}

/** A watch on one key that reopens where it left off, as the API server's does. */
class ResumingWatch {
  readonly lines: string[] = []
  opened = 0
  readonly #storage: StorageHarness
  readonly #key: string
  #revision: number
  #read = 0 // The number of batches already read from the current watch.

  constructor(storage: StorageHarness, key: string, revision: number) {
    this.#storage = storage
    this.#key = key
    this.#revision = revision
  }

  async until(count: number): Promise<void> {
    await this.#storage.until(`${count} events`, async () => {
      await this.#follow()
      return this.lines.length >= count
    })
  }

  close(): Promise<void> {
    return this.#storage.closeWatch(this.#name)
  }

  get #name(): string {
    return `${this.#key} ${this.opened}`
  }

  async #follow(): Promise<void> {
    const seen = await this.#storage.seen(this.#name)
    const batches = seen.batches.slice(this.#read)
    this.#read += batches.length
    for (const line of eventLinesOf({ batches, end: null })) this.lines.push(line)
    this.#revision = batches.at(-1)?.revision ?? this.#revision
    if (seen.end === null) return
    if (seen.end !== 'end' && seen.end.code === 'compacted') throw new Error('what it had not seen is gone')
    this.opened++
    this.#read = 0
    const opened = await this.#storage.watch(this.#name, { key: this.#key, startRevision: this.#revision + 1 })
    if (!opened.ok && opened.error.code === 'compacted') throw new Error('what it had not seen is gone')
  }
}

if ('missing' in found) t.test('the storage works on a real etcd', { skip: found.missing }, async () => undefined)
else {
  storageConformance('a real etcd passes the storage conformance suite', async () => {
    const etcd = await RealEtcd.start(found.etcd, 3)
    const storage = await startStorage(etcd.urls)
    const close = async (): Promise<void> => {
      await storage.close()
      await etcd.stop()
    }
    return { ...storage, close }
  })

  t.test('two clusters can share one etcd and its compaction', async t => {
    const etcd = await RealEtcd.start(found.etcd, 3)
    const compactEveryMs = 400
    const [one, two] = await Promise.all([
      startStorage(etcd.urls, '/registry', compactEveryMs),
      startStorage(etcd.urls, '/two', compactEveryMs)
    ])
    t.teardown(async () => {
      await Promise.all([one.close(), two.close()])
      await etcd.stop()
    })
    await Promise.all([waitUntilServing(one), waitUntilServing(two)])

    await t.test("a write under another prefix advances a watch's revision but produces no event", async t => {
      await one.watch('one', everyKey)
      const ownRevision = await commit(one, '/registry/a', '1')
      const otherRevision = await commit(two, '/registry/a', '2')
      t.equal((await mustSucceed(one, 'revision')).revision >= otherRevision, true)
      await one.until(
        `the watch reaches revision ${otherRevision}`,
        async () => ((await one.seen('one')).batches.at(-1)?.revision ?? 0) >= otherRevision
      )
      t.strictSame(eventLinesOf(await one.seen('one')), [`put /registry/a 1 @${ownRevision}`])
      t.match((await mustSucceed(one, 'range', { key: '/registry/', end: '/registry0' })).count, 1)
      t.hasStrict(await one.ask('range', { key: '/two/a' }), { ok: false, error: { code: 'invalid', definite: true } })
    })

    await t.test("a request above etcd's size limit is rejected", async t => {
      for (const bytes of [1.6e6, 4e6]) {
        const large = { type: 'put', key: '/registry/large', value: new Uint8Array(bytes) }
        const outcome = await one.ask('txn', { compares: [], success: [large], failure: [] })
        t.hasStrict(
          outcome,
          { ok: false, error: { code: 'request too large', definite: true } },
          `a value of ${bytes} bytes is rejected`
        )
      }
      t.hasStrict(await one.ask('range', { key: '/registry/large' }), { ok: true, value: { count: 0 } })
    })

    await t.test('old revisions are compacted when two clusters share one etcd', async t => {
      const first = await commit(one, '/registry/b', '1')
      await one.until(
        'the old revision is compacted',
        async () => !(await one.ask('range', { key: '/registry/b', revision: first - 1 })).ok
      )
      t.hasStrict(await one.ask('range', { key: '/registry/b', revision: first - 1 }), { error: { code: 'compacted' } })
      t.hasStrict(await one.ask('range', { key: '/registry/b' }), { ok: true, value: { count: 1 } })
    })
  })

  t.test(
    'when etcd members die or hang, writes continue and a reopened watch neither misses nor repeats events',
    { skip: skipUnlessLong },
    async t => {
      const etcd = await RealEtcd.start(found.etcd, 3)
      const storage = await startStorage(etcd.urls)
      t.teardown(async () => {
        await storage.close()
        await etcd.stop()
      })
      await waitUntilServing(storage)
      const inUse = async (): Promise<string> => String(storage.runtime.facts.of(address)?.endpoint)
      for (const [scenario, victim, isKilled] of [
        ['the leader dies', () => etcd.leader(), true],
        ['the member in use dies', inUse, true],
        ['the member in use holds still', inUse, false]
      ] as const) {
        const key = `/registry/counters/${scenario.replaceAll(' ', '-')}`
        const { revision } = await mustSucceed(storage, 'revision')
        const watcher = new ResumingWatch(storage, key, revision)
        let stopping = false
        const writing = keepWriting(storage, key, () => stopping)
        await watcher.until(20)
        const victimUrl = await victim()
        if (isKilled) await etcd.kill(victimUrl)
        else await etcd.pause(victimUrl, true)
        await watcher.until(watcher.lines.length + 20)
        stopping = true
        const total = await writing
        await watcher.until(total)
        await watcher.close()
        t.strictSame(
          watcher.lines.map(line => Number(line.split(' ')[2])),
          Array.from({ length: total }, (_, at) => at + 1),
          `${scenario}: all ${total} writes are seen once, across ${watcher.opened} watches`
        )
        if (isKilled) etcd.restart(victimUrl)
        else await etcd.pause(victimUrl, false)
        await etcd.waitUntilHealthy()
      }
    }
  )

  t.test(
    'an unusable etcd is rejected with the reason, and a write that may have happened is reported as indefinite',
    async t => {
      const old = await fakeEtcd('3.3.10')
      const [a, b, guarded] = await Promise.all([
        RealEtcd.start(found.etcd, 1),
        RealEtcd.start(found.etcd, 1),
        RealEtcd.start(found.etcd, 1)
      ])
      const [urlA, urlB] = [a.urls[0] as string, b.urls[0] as string]
      await guarded.enableAuth()
      const [tooOld, both, other, denied] = await Promise.all([
        startStorage([old.url]),
        startStorage([urlA, urlB]),
        startStorage([urlB]),
        startStorage(guarded.urls)
      ])
      t.teardown(async () => {
        old.stop()
        await Promise.all([tooOld.close(), both.close(), other.close(), denied.close()])
        await Promise.all([a.stop(), b.stop(), guarded.stop()])
      })
      await tooOld.until(
        'the storage reports a fatal problem',
        async () => tooOld.runtime.facts.of(address)?.fatal === true
      )
      t.match(tooOld.runtime.facts.of(address), {
        ready: false,
        problem: /it is version 3\.3\.10, and at least 3\.4\.0 is needed/
      })
      t.hasStrict(await tooOld.ask('revision'), { error: { code: 'unavailable', definite: true } })

      await denied.until(
        'the storage reports a fatal problem',
        async () => denied.runtime.facts.of(address)?.fatal === true
      )
      t.match(denied.runtime.facts.of(address), {
        ready: false,
        problem: /denies read access .*: etcdserver: user name is empty/
      })

      await Promise.all([waitUntilServing(both), waitUntilServing(other)])
      const inUse = String(both.runtime.facts.of(address)?.endpoint)
      t.ok([urlA, urlB].includes(inUse))
      const [used, unused] = inUse === urlA ? [a, b] : [b, a]
      const { revision } = await mustSucceed(both, 'revision')
      await used.pause(inUse, true)
      const [type, body] = write(put('/registry/a', '1'))
      t.hasStrict(
        await both.ask(type, body, attemptMs),
        { ok: false, error: { definite: false } },
        'a write to a paused member fails indefinitely'
      )
      t.hasStrict(
        await both.ask(type, body),
        { ok: false, error: { code: 'unavailable', definite: true } },
        'the storage does not fail over to a different etcd cluster'
      )
      await used.pause(inUse, false)
      await waitUntilServing(both)
      t.equal(both.runtime.facts.of(address)?.endpoint, inUse)
      t.ok((await mustSucceed(both, 'revision')).revision <= revision + 1)
      const untouched = await startStorage(unused.urls)
      await waitUntilServing(untouched)
      t.hasStrict(await untouched.ask('range', { key: '/registry/a' }), { ok: true, value: { count: 0, revision: 1 } })
      await untouched.close()
    }
  )
}
