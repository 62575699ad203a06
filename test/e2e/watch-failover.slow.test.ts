// Tests watches while the store leader is killed, their streams are reset, and the API server is killed. A writer
// changes ConfigMaps, which are watched by an informer of the official client, 200 watchers in the cluster's process
// and 20 over HTTP/2. Each watcher must see every event once and in order, and the informer's cache must match a final
// list.
//
// As upstream's does, a restarted API server has no history. So a watcher may then miss events, but only if a 410 has
// told it to list again.

import type * as http2 from 'node:http2'
import { setTimeout as sleep } from 'node:timers/promises'
import { CoreV1Api, KubeConfig, makeInformer, type V1ConfigMap } from '@kubernetes/client-node'
import t from 'tap'
import { workerUrl } from '../../lib/hosts/threads/bundle-urls.js'
import { Cluster } from '../../lib/hosts/threads/index.js'
import { readKubeconfig } from '../../lib/hosts/threads/pki/kubeconfig.js'
import type { Ref } from '../../lib/runtime/actor/index.js'
import { isLong, skipUnlessLong } from '../support/long.js'
import { command, portStart, runNode, storeLeaderOf, until } from './cli-cluster-harness.js'
import { connectHttp2, type Kubeconfig, requestOverHttp2 } from './raw-requests.js'
import type { Gap, WatcherActorArgs, WatcherActorProtocol } from './watcher-actor.js'

const namespace = 'watched'
const configMaps = `/api/v1/namespaces/${namespace}/configmaps`
const json = { 'content-type': 'application/json' }
const sessions = 2
const watchersPerSession = 10
const actorWatcherCount = 200
const askTimeoutMs = 60_000
const retryMs = 50
const apiserverKillCount = isLong ? 8 : 2

interface ObservedEvent {
  readonly revision: number
  readonly type: string
  readonly name: string
}

/** An HTTP/2 connection that reconnects after it has been closed. */
class ReconnectingConnection {
  readonly #admin: Kubeconfig
  #session: http2.ClientHttp2Session | undefined

  constructor(admin: Kubeconfig) {
    this.#admin = admin
  }

  get session(): http2.ClientHttp2Session {
    if (this.#session === undefined || this.#session.closed || this.#session.destroyed)
      this.#session = connectHttp2(this.#admin)
    return this.#session
  }

  close(): void {
    this.#session?.destroy()
  }
}

/** A watch that resumes from its last seen revision whenever its stream ends. */
class Watcher {
  readonly events: ObservedEvent[] = []
  readonly watchErrors: string[] = []
  readonly gaps: Gap[] = []
  resumeCount = -1
  #revision: number
  #stopped = false
  #hasExpired = false
  #stream: http2.ClientHttp2Stream | undefined

  constructor(connection: ReconnectingConnection, revision: number) {
    this.#revision = revision
    void this.#run(connection)
  }

  get revision(): number {
    return this.#revision
  }

  stop(): void {
    this.#stopped = true
    this.#stream?.destroy()
  }

  async #run(connection: ReconnectingConnection): Promise<void> {
    while (!this.#stopped) {
      this.resumeCount++
      await this.#watchUntilClosed(connection.session)
      if (!this.#stopped) await sleep(retryMs)
      if (!this.#stopped && this.#hasExpired) await this.#list(connection.session)
    }
  }

  async #list(session: http2.ClientHttp2Session): Promise<void> {
    const response = await requestOverHttp2(session, { path: configMaps }).catch(() => undefined)
    if (response?.status !== 200) return
    const until = Number(response.json.metadata.resourceVersion)
    this.gaps.push({ after: this.#revision, until })
    this.#revision = until
    this.#hasExpired = false
  }

  #watchUntilClosed(session: http2.ClientHttp2Session): Promise<void> {
    return new Promise(resolve => {
      let partialLine = ''
      const stream = session.request({ ':path': `${configMaps}?watch=1&resourceVersion=${this.#revision}` })
      this.#stream = stream
      stream.setEncoding('utf8')
      stream.on('data', (text: string) => {
        const lines = (partialLine + text).split('\n')
        partialLine = lines.pop() ?? ''
        for (const line of lines) this.#handleEvent(JSON.parse(line))
      })
      stream.on('error', () => undefined)
      stream.on('close', resolve)
    })
  }

  #handleEvent({ type, object }: { type: string; object: any }): void {
    if (object.kind === 'Status') {
      // An API server may also reject a watch while it starts or has lost its store.
      if (object.code === 410) this.#hasExpired = true
      return
    }
    const revision = Number(object.metadata.resourceVersion)
    if (revision <= this.#revision)
      this.watchErrors.push(`${type} ${object.metadata.name} at ${revision} after ${this.#revision}`)
    this.#revision = revision
    this.events.push({ revision, type, name: object.metadata.name })
  }
}

/** Changes ten objects in turn until it is stopped, and records the acknowledged writes. */
class Writer {
  readonly acknowledged: { readonly revision: number; readonly name: string }[] = []
  failedCount = 0
  #stopped = false
  readonly done: Promise<void>

  constructor(connection: ReconnectingConnection) {
    this.done = this.#run(connection)
  }

  stop(): Promise<void> {
    this.#stopped = true
    return this.done
  }

  async #run(connection: ReconnectingConnection): Promise<void> {
    for (let i = 0; !this.#stopped; i++) {
      const name = `map-${i % 10}`
      const body = JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name }, data: { i: String(i) } })
      const path = `${configMaps}/${name}`
      // Every fourth pass over the ten objects deletes them, and the next pass creates them again.
      const remove = i % 40 >= 30
      const request = remove ? { method: 'DELETE', path } : { method: 'PUT', path, headers: json, body }
      let response = await requestOverHttp2(connection.session, request).catch(() => undefined)
      if (!remove && response?.status === 404) {
        const create = { method: 'POST', path: configMaps, headers: json, body }
        response = await requestOverHttp2(connection.session, create).catch(() => undefined)
      }
      const revision = Number(response?.json?.metadata?.resourceVersion)
      if (response !== undefined && response.status < 300 && revision > 0) this.acknowledged.push({ revision, name })
      else this.failedCount++
      await sleep(response === undefined ? retryMs : 5)
    }
  }
}

function startInformer(kubeconfig: string) {
  const config = new KubeConfig()
  config.loadFromFile(kubeconfig)
  const api = config.makeApiClient(CoreV1Api)
  const informer = makeInformer<V1ConfigMap>(config, configMaps, () => api.listNamespacedConfigMap({ namespace }))
  const state = { restarts: 0, stopped: false }
  const start = (): void => void informer.start().catch(restart)
  const restart = (): void => {
    if (state.stopped) return
    state.restarts++
    setTimeout(start, retryMs)
  }
  informer.on('error', restart)
  start()
  return {
    state,
    list: () => informer.list(),
    stop: () => {
      state.stopped = true
      return informer.stop()
    }
  }
}

const watchActorRef = 'root/watching' as Ref<WatcherActorProtocol>

type Progress = ReturnType<WatcherActorProtocol['progress']>

function waitForActorProgress(
  description: string,
  { runtime }: Cluster,
  condition: (progress: Progress) => boolean
): Promise<Progress> {
  return until(description, async () => {
    const progress = await runtime.call(watchActorRef, askTimeoutMs, 'progress')
    return progress.ok && condition(progress.value) && progress.value
  })
}

/** Starts a cluster in this process, with an actor catalog that includes the test's watcher actor. */
async function start(): Promise<Cluster> {
  const local = (file: string): string => new URL(file, import.meta.url).href
  const cluster = await Cluster.start({
    port: portStart,
    catalogUrl: local('./watcher-actor.js'),
    workerUrl: actor => (actor === 'watching' ? local('../../lib/hosts/threads/worker-main.js') : workerUrl(actor))
  })
  await cluster.ready(undefined, askTimeoutMs)
  return cluster
}

t.test(
  '220 watchers miss no event unawares, and an informer catches up, when the store leader and the API server are killed',
  async t => {
    const cluster = await start()
    t.teardown(() => cluster.stop())
    const kabuki = async (...args: string[]): Promise<string> =>
      (await runNode([command, ...args, '--data-dir', cluster.dataDir])).stdout
    const admin = readKubeconfig(cluster.kubeconfig)
    const connections = Array.from({ length: sessions }, () => new ReconnectingConnection(admin))
    const writerConnection = new ReconnectingConnection(admin)
    const object = JSON.stringify({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } })
    t.equal(
      (
        await requestOverHttp2(writerConnection.session, {
          method: 'POST',
          path: '/api/v1/namespaces',
          headers: json,
          body: object
        })
      ).status,
      201
    )
    const first = await requestOverHttp2(writerConnection.session, { path: configMaps })
    const from = Number(first.json.metadata.resourceVersion)
    const watchers = connections.flatMap(connection =>
      Array.from({ length: watchersPerSession }, () => new Watcher(connection, from))
    )
    const args: WatcherActorArgs = { apiserver: 'control-0/apiserver', namespace, from, watchers: actorWatcherCount }
    await cluster.runtime.startActor(watchActorRef, 'watching', args)
    const informer = startInformer(cluster.kubeconfig)
    let writer = new Writer(writerConnection)
    t.teardown(() => {
      for (const watcher of watchers) watcher.stop()
      for (const connection of [writerConnection, ...connections]) connection.close()
      return informer.stop()
    })
    const waitForWrites = async (count: number): Promise<void> => {
      const target = writer.acknowledged.length + count
      await until(`${count} more writes`, async () => writer.acknowledged.length >= target)
    }

    /** Stops the writer, and waits until every watcher has caught up. */
    const finishWrites = async (name: string) => {
      await writer.stop()
      // The last write may have been a deletion, which returns no revision. One more write gives us the final revision.
      const body = JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name } })
      const request = { method: 'POST', path: configMaps, headers: json, body }
      const response = await requestOverHttp2(writerConnection.session, request)
      t.equal(response.status, 201)
      const hasCaughtUp = ({ revision }): boolean => revision >= Number(response.json.metadata.resourceVersion)
      await until('every watcher has seen the last write', async () => watchers.every(hasCaughtUp))
      const progress = await waitForActorProgress('every watcher in the actor has seen it', cluster, hasCaughtUp)
      const seen = await cluster.runtime.call(watchActorRef, askTimeoutMs, 'seen')
      if (!seen.ok) throw new Error(`the watchers inside do not say what they saw: ${seen.error.code}`)
      t.strictSame(
        [...watchers.flatMap(({ watchErrors }) => watchErrors), ...seen.value.faults],
        [],
        'events arrive in order and without duplicates'
      )
      return { progress, seen }
    }

    await waitForWrites(50)
    await kabuki('chaos', 'kill', (await storeLeaderOf(cluster)).address)
    await waitForWrites(50)
    for (const user of ['kubernetes-admin', 'system:root'])
      await kabuki('chaos', 'api', '--user', user, '--namespace', namespace, '--watch', 'reset', '--for', '200ms')
    await waitForWrites(50)
    const { progress, seen } = await finishWrites('end')
    const gapsOf = ({ gaps }: typeof seen.value): (readonly Gap[])[] => [...gaps, ...watchers.map(({ gaps }) => gaps)]
    t.strictSame(gapsOf(seen.value).flat(), [], 'no watch has expired while the API server kept running')
    const reference = (watchers[0] as Watcher).events
    const expectedEvents = reference.map(({ revision, type, name }) => `${revision} ${type} ${name}`)
    const all = [
      ...seen.value.events,
      ...watchers.map(({ events }) => events.map(({ revision, type, name }) => `${revision} ${type} ${name}`))
    ]
    t.equal(
      all.filter(events => JSON.stringify(events) === JSON.stringify(expectedEvents)).length,
      actorWatcherCount + watchers.length,
      'all watchers saw the same events'
    )
    const revisions = new Set(reference.map(({ revision }) => revision))
    t.strictSame(
      writer.acknowledged.filter(({ revision }) => !revisions.has(revision)),
      [],
      'the watchers saw every acknowledged write'
    )
    t.ok(
      [...watchers.map(({ resumeCount }) => resumeCount), ...progress.resumed].every(resumed => resumed >= 1),
      'every watcher resumed at least once'
    )
    t.comment(
      `${reference.length} events each, ${writer.failedCount} writes refused or unanswered, ${watchers[0]?.resumeCount} resumptions`
    )

    writer = new Writer(writerConnection)
    await waitForWrites(50)
    await kabuki('chaos', 'kill', 'control-0/apiserver')
    await waitForWrites(50)
    const afterKill = (await finishWrites('end-after-kill')).seen.value
    const revisionsSeen = [
      ...afterKill.events.map(events => events.map(event => Number.parseInt(event, 10))),
      ...watchers.map(({ events }) => events.map(({ revision }) => revision))
    ]
    const missed = gapsOf(afterKill).flatMap((gaps, index) =>
      writer.acknowledged
        .filter(({ revision }) => !revisionsSeen[index].includes(revision))
        .filter(({ revision }) => !gaps.some(({ after, until }) => revision > after && revision <= until))
    )
    t.strictSame(missed, [], 'after the kill, each watcher saw every write, or was told to list again')

    const list = await requestOverHttp2(writerConnection.session, { path: configMaps })
    const summarize = (items: readonly any[]): string[] =>
      items.map(({ metadata, data }) => `${metadata.name} ${metadata.resourceVersion} ${JSON.stringify(data)}`).sort()
    const expected = summarize(list.json.items)
    await until(
      'the cache of the informer matches the list',
      async () => JSON.stringify(summarize(informer.list())) === JSON.stringify(expected)
    )
    t.strictSame(summarize(informer.list()), expected)
    t.ok(informer.state.restarts >= 1, 'the informer was interrupted too')
  }
)

// Node aborts the whole process if it reads the HTTP/2 sockets of a terminated worker. A thread therefore closes its
// sockets before it is killed.
t.test(
  'the process survives when the API server is killed with many requests in flight',
  { skip: skipUnlessLong },
  async t => {
    const cluster = await start()
    t.teardown(() => cluster.stop())
    const admin = readKubeconfig(cluster.kubeconfig)
    const apiserver = 'control-0/apiserver'
    let responseCount = 0
    let stopped = false
    const data = { ballast: 'x'.repeat(2_000) }
    const put = async (connection: ReconnectingConnection, name: string): Promise<void> => {
      const body = JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name }, data })
      await requestOverHttp2(connection.session, {
        method: 'PUT',
        path: `/api/v1/namespaces/default/configmaps/${name}`,
        headers: json,
        body
      })
      responseCount++
    }
    const writers = Array.from({ length: 6 }, async (_, writerIndex) => {
      const connection = new ReconnectingConnection(admin)
      while (!stopped) {
        const all = Array.from({ length: 8 }, (_, index) => put(connection, `map-${writerIndex}-${index}`))
        const failed = (await Promise.allSettled(all)).some(({ status }) => status === 'rejected')
        if (failed) await sleep(5)
      }
      connection.close()
    })
    for (let kill = 0; kill < apiserverKillCount; kill++) {
      const target = responseCount + 100
      await until('the API server responds', async () => responseCount >= target)
      const thread = await until('the API server runs', async () => cluster.runtime.threadOf(apiserver))
      t.ok(await cluster.runtime.killThread(thread, 'killed'), `kill number ${kill} succeeds`)
    }
    stopped = true
    await Promise.all(writers)
  }
)
