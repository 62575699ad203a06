// Tests pulls from mock registries on loopback that imitate the major registries, as well as broken and hostile ones.

import { execFile, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import * as fs from 'node:fs'
import { connect } from 'node:net'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { Worker } from 'node:worker_threads'
import t from 'tap'
import { ImageStore } from '../../../../lib/containers/image-store/node/index.js'
import { digestOf } from '../../../../lib/containers/registry/node/index.js'
import { makeAuthority, makeLeaf, selfSigned } from '../../../../lib/io/crypto/node/x509/index.js'
import { type Handler, mockRegistry } from './mock-registry.js'
import { chunksOf, createTestStore, imageOf, json, loopbackOnly, oci, skip, tarOf, treeOf } from './samples.js'

const fixture = fileURLToPath(new URL('fixture-pull.js', import.meta.url))
const base = tarOf({ name: 'base', body: randomBytes(100_000) })
const app = imageOf([base, tarOf('app')])
const [layer = ''] = app.layers
const layerBytes = app.blobs.get(layer) ?? Buffer.alloc(0)
const basic = (pair: string): string => `Basic ${btoa(pair)}`

function logIn(home: string, config: object): void {
  fs.mkdirSync(`${home}/.docker`, { recursive: true })
  fs.writeFileSync(`${home}/.docker/config.json`, json(config))
}

t.test(
  'a pull from Docker Hub works with a proxy, a credential helper, expiring tokens and a CDN',
  { skip },
  async t => {
    const period = { notBefore: new Date(0), notAfter: new Date(Date.now() + 1e7) }
    const authority = makeAuthority(period)
    const hosts = ['registry-1.docker.io', 'auth.hub.test', 'cdn.hub.test']
    const { certPem: cert, keyPem: key } = makeLeaf(authority, { commonName: 'hub', organizations: [], hosts }, period)
    const seen = new Set<string>()
    let token = 'first'
    const handler: Handler = ({ url, headers: { host, authorization } }, response) => {
      seen.add(`${host} ${authorization}`)
      if (host === 'auth.hub.test') return response.end(json({ token }))
      if (host === 'cdn.hub.test') return false
      if (url.includes(layer)) token = 'second'
      const challenge = 'Bearer realm="https://auth.hub.test/token",service="hub",scope="repository:library/app:pull"'
      if (authorization !== `Bearer ${token}`) return response.writeHead(401, { 'www-authenticate': challenge }).end()
      return (
        url.includes('/blobs/') && response.writeHead(307, { location: `https://cdn.hub.test${url}?signature=1` }).end()
      )
    }
    const hub = await mockRegistry(t, { latest: app }, handler, { cert, key })
    const proxy = await mockRegistry(t, {})
    proxy.server.on('connect', ({ headers }, socket) => {
      if (headers['proxy-authorization'] !== basic('me:p@ss')) return void socket.end('HTTP/1.1 407 No\r\n\r\n')
      socket.write('HTTP/1.1 200 OK\r\n\r\n')
      const onward = connect(hub.port, '127.0.0.1').on('error', () => socket.destroy())
      socket
        .on('error', () => onward.destroy())
        .pipe(onward)
        .pipe(socket)
    })
    const { store, home, env } = createTestStore(t, { env: { HTTPS_PROXY: `http://me:p%40ss@${proxy.host}` } })
    await t.rejects(store.pull('app'), /failed to verify certificate.*NODE_EXTRA_CA_CERTS/)
    logIn(home, { credsStore: 'test' })
    const helper =
      '#!/bin/sh\n[ "$1 $(cat)" = "get https://index.docker.io/v1/" ] && echo \'{"Username":"user","Secret":"secret"}\''
    fs.writeFileSync(`${home}/docker-credential-test`, helper, { mode: 0o755 })
    fs.writeFileSync(`${home}/ca.pem`, authority.certPem)
    await promisify(execFile)(process.execPath, [fixture, 'app'], {
      env: { ...env, NODE_EXTRA_CA_CERTS: `${home}/ca.pem` }
    })
    t.hasStrict(store.status('app'), { id: app.id, imageRef: `docker.io/library/app@${app.digest}` })
    t.ok(hub.count('GET /token?service=hub&scope=repository%3Alibrary%2Fapp%3Apull'))
    const atHub = ['Bearer first', 'Bearer second', 'undefined'].map(header => `registry-1.docker.io ${header}`)
    t.strictSame([...seen].sort(), [`auth.hub.test ${basic('user:secret')}`, 'cdn.hub.test undefined', ...atHub])
  }
)

t.test("a pull tries the pod's credentials, then the user's, and then anonymous access", { skip }, async t => {
  const tried: (string | undefined)[] = []
  const { host } = await mockRegistry(t, { 1: app }, async (request, response) => {
    const { url, headers } = request
    if (url.startsWith('/token')) {
      const refresh = new URLSearchParams(await text(request)).get('refresh_token')
      tried.push(refresh ?? headers.authorization)
      return headers.authorization
        ? response.writeHead(401).end()
        : response.end(json({ access_token: refresh ?? 'anonymous' }))
    }
    const [, name] = url.split('/').slice(1)
    if (headers.authorization === (name === 'basic' ? basic('user:right') : `Bearer ${name}`)) return false
    const challenge =
      name === 'basic' ? 'Basic realm="x"' : `Bearer realm="http://${headers.host}/token",error="insufficient_scope"`
    return response.writeHead(401, { 'www-authenticate': challenge }).end()
  })
  const { store, home } = createTestStore(t)
  logIn(home, { credsStore: 'absent' })
  await t.rejects(
    store.pull(`${host}/basic:1`),
    /no basic auth credentials \(docker-credential-absent, .* is not on the PATH\)$/
  )
  await t.rejects(
    store.pull(`${host}/private:1`),
    /pull access denied, repository does not exist .*: insufficient_scope/
  )
  logIn(home, { auths: { [host]: { auth: btoa('user:right') } } })
  const credentials = [{ username: 'pod', password: 'wrong' }]
  await store.pull(`${host}/basic:1`, { credentials })
  tried.length = 0
  await store.pull(`${host}/anonymous:1`, { credentials })
  await store.pull(`${host}/refresh:1`, { credentials: [{ identityToken: 'refresh' }] })
  t.strictSame(tried, [basic('pod:wrong'), basic('user:right'), undefined, 'refresh'])
})

t.test("a mirror is tried first, and never receives the registry's credentials", { skip }, async t => {
  const received: unknown[] = []
  const mirror = await mockRegistry(t, { 1: app }, ({ url, headers }, response) => {
    received.push(headers.authorization)
    return url.includes('/2?') && response.writeHead(401, { 'www-authenticate': 'Basic' }).end()
  })
  const { certPem: cert, keyPem: key } = selfSigned(['other'])
  const origin = await mockRegistry(t, { 2: imageOf([]) }, undefined, { cert, key })
  const { store, home } = createTestStore(t, { env: { KABUKI_REGISTRY_MIRRORS: `*=http://${mirror.host}/cache` } })
  logIn(home, { auths: { [origin.host]: { auth: btoa('user:secret') } } })
  await store.pull(`${origin.host}/app:1`)
  t.strictSame(
    [mirror.requests[0], origin.requests],
    [`HEAD /v2/cache/app/manifests/1?ns=${encodeURIComponent(origin.host)}`, []]
  )
  await store.pull(`${origin.host}/app:2`, { credentials: [{ username: 'pod', password: 'secret' }] })
  t.strictSame(received.filter(Boolean), [])
  await t.rejects(store.pull(`${origin.host}/app:3`), /app:3: not found; mirror 127/)
})

t.test('a download resumes after a broken connection, a stall and a Retry-After', { skip }, async t => {
  const ranges: unknown[] = []
  const { host } = await mockRegistry(t, { 1: imageOf([base]) }, ({ url, headers }, response) => {
    if (!url.includes(layer)) return false
    const attempt = ranges.push(headers.range)
    if (attempt === 3) return response.writeHead(429, { 'retry-after': '1' }).end()
    if (attempt > 3) return false
    response.writeHead(200, { 'content-length': layerBytes.length })
    response.write(layerBytes.subarray(0, attempt * 1000), () => attempt === 1 && response.socket?.end())
    return true
  })
  // Only the read that follows the second response's bytes gets the short timeout. A busy machine could miss it in
  // other steps.
  const stallMs = 501
  let isStalled = false
  const realSetTimeout = setTimeout
  t.capture(globalThis, 'setTimeout', (callback: () => void, ms: number, ...args: []) => {
    if (ms !== stallMs) return realSetTimeout(callback, ms, ...args)
    const delayMs = isStalled ? stallMs : 60_000
    isStalled = false
    return realSetTimeout(callback, delayMs)
  })
  const { store } = createTestStore(t, { stallMs })
  const startMs = performance.now()
  await store.pull(`${host}/app:1`, {
    onProgress: ({ phase, doneBytes }) => {
      isStalled = phase === 'downloading' && doneBytes === 2000
    }
  })
  t.equal(ranges.at(-1), 'bytes=2000-')
  t.ok(performance.now() - startMs >= 1500)
})

t.test('invalid or unsafe registry responses are rejected', { skip }, async t => {
  const otherRegistry = await mockRegistry(t, { 1: app })
  const limit = json({ errors: [{ code: 'TOOMANYREQUESTS', message: 'rate limit' }] })
  const cases: readonly (readonly [string, (...received: Parameters<Handler>) => unknown, RegExp])[] = [
    [layer, (_, out) => out.end(Buffer.alloc(layerBytes.length)), /unexpected commit digest/],
    [layer, (_, out) => out.end(Buffer.alloc(layerBytes.length + 1)), /unexpected commit size/],
    [app.digest, (_, out) => out.end('{}'), /unexpected commit digest/],
    [layer, ({ url }, out) => out.writeHead(302, { location: url }).end(), /stopped after 10 redirects/],
    [
      layer,
      ({ url }, out) => out.writeHead(302, { location: `http://${otherRegistry.host}${url}` }).end(),
      /KABUKI_INSECURE_REGISTRIES/
    ],
    [
      '/',
      (_, out) => out.writeHead(401, { 'www-authenticate': `Bearer realm="http://${otherRegistry.host}"` }).end(),
      /local or plain HTTP/
    ],
    [
      '/',
      (_, out) => out.writeHead(429, { 'retry-after': '3600' }).end(limit),
      /retry after 3600s - .* toomanyrequests: rate limit$/
    ],
    ['/', (_, out) => out.writeHead(400, 'secret').end('secret'), /: 400 Bad Request$/],
    ['/', (_, out) => out.end(Buffer.alloc(5 << 20)), /is larger than/]
  ]
  const { store, filesIn } = createTestStore(t)
  for (const [part, respond, error] of cases) {
    const { host } = await mockRegistry(
      t,
      { 1: app },
      (request, response) => request.url.includes(part) && respond(request, response)
    )
    await t.rejects(store.pull(`${host}/app:1`), error)
  }
  t.strictSame([otherRegistry.requests, ...['images', 'names', 'work', 'turns', 'holds'].flatMap(filesIn)], [[]])
  const remote = createTestStore(t, { dial: (_, __, signal) => loopbackOnly('127.0.0.1', otherRegistry.port, signal) })
  await t.rejects(remote.store.pull('lan.test/app:1'), /server gave HTTP response to HTTPS client: add lan.test to/)
})

t.test('concurrent pulls share one download, and images share common layers', { skip }, async t => {
  const { host, count } = await mockRegistry(t, { 1: app, 2: imageOf([base, tarOf('next')]) })
  const { store, env, filesIn } = createTestStore(t)
  await Promise.all([1, 2, 3].map(() => new ImageStore({ env }).pull(`${host}/app:1`)))
  await store.pull(`${host}/app:1@${app.digest}`)
  t.equal(count('GET /v2/app/manifests'), 2, 'the index and the manifest are each fetched once')
  t.strictSame(treeOf((await store.pull(`${host}/app:2`).then(({ id }) => store.use(id))).root), ['base', 'next'])
  t.equal(count(layer), 1)
  await store.remove([`${host}/app:1`])
  t.strictSame([store.list().length, filesIn('blobs').length], [1, 2])
})

t.test('an interrupted pull leaves no image, and a terminated thread releases its image', { skip }, async t => {
  let onLayer: (() => void) | undefined
  const { host } = await mockRegistry(t, { 1: app }, ({ url }, response) => {
    if (url.includes(layer) && onLayer !== undefined) response.write('half', onLayer)
    return response.headersSent
  })
  const [image, stop] = [`${host}/app:1`, new AbortController()]
  const { store, env, filesIn } = createTestStore(t)
  onLayer = () => stop.abort(new Error('given up'))
  await t.rejects(store.pull(image, { signal: stop.signal }), { message: /^given up$/ })
  t.strictSame(filesIn('work'), [])
  const child = spawn(process.execPath, [fixture, image], { env })
  onLayer = () => child.kill('SIGKILL')
  await once(child, 'exit')
  t.strictSame([store.list(), filesIn('work').length], [[], 1])
  onLayer = undefined
  const thread = new Worker(fixture, { argv: [image, 'hold'], env, execArgv: [], stdout: true })
  await once(thread.stdout, 'data')
  t.strictSame([store.list()[0]?.isInUse, filesIn('work'), filesIn('turns')], [true, [], []])
  await thread.terminate()
  // The operating system thread exits a moment after `terminate` resolves.
  for (let polls = 0; polls < 6000 && store.list()[0]?.isInUse; polls++) await sleep(10)
  await store.remove([image])
  t.strictSame(['images', 'holds', 'blobs'].flatMap(filesIn), [])
})

t.test(
  "a registry behind a redirect gets its own token, and not the first registry's credentials",
  { skip },
  async t => {
    const seen = new Set<string>()
    const requireToken =
      (name: string, next: () => string): Handler =>
      ({ url, headers: { host, authorization } }, response) => {
        if (authorization !== undefined) seen.add(`${name} ${authorization}`)
        if (url.startsWith('/token')) {
          const isDenied =
            authorization === basic('me:stale') || (url.includes('private') && authorization === undefined)
          return response.writeHead(isDenied ? 401 : 200).end(json({ token: name }))
        }
        if (authorization !== `Bearer ${name}`)
          return response.writeHead(401, { 'www-authenticate': `Bearer realm="http://${host}/token"` }).end()
        return response.writeHead(307, { location: `http://${next()}${url.replace('/v2/', '/v2/moved/')}` }).end()
      }
    const cdn = await mockRegistry(t, { 1: app }, ({ headers }) => void (headers.authorization && seen.add('cdn')))
    const second = await mockRegistry(
      t,
      {},
      requireToken('second', () => cdn.host)
    )
    const first = await mockRegistry(
      t,
      {},
      requireToken('first', () => second.host)
    )
    const { store, home } = createTestStore(t, { env: { KABUKI_INSECURE_REGISTRIES: `${second.host},${cdn.host}` } })
    const pull = (name: string) =>
      store.pull(`${first.host}/${name}:1`, { credentials: [{ username: 'pod', password: 'secret' }] })
    logIn(home, { auths: { [first.host]: { auth: btoa('pod:secret') } } })
    await pull('app')
    t.equal(second.count('/token?scope=repository%3Amoved%2Fapp%3Apull'), 1)
    await t.rejects(pull('private'), new RegExp(`redirected to ${second.host}: .*docker login ${second.host}`))
    t.strictSame([...seen], [`first ${basic('pod:secret')}`, 'first Bearer first', 'second Bearer second'])
    for (const [name, pair] of Object.entries({ app: 'me:stale', private: 'me:right' })) {
      logIn(home, { auths: { [second.host]: { auth: btoa(pair) } } })
      await t.resolves(pull(name), pair)
    }
  }
)

t.test('a CDN download resumes with a newly signed URL and a Range header', { skip }, async t => {
  const entries: string[] = []
  const cdn = await mockRegistry(t, { 1: app }, ({ url, headers }, response) => {
    if (url.includes('expired')) return response.writeHead(401).end()
    if (entries.push(`${url.split('?')[1]} ${headers.range}`) > 1) return false
    response
      .writeHead(200, { 'content-length': layerBytes.length })
      .write(layerBytes.subarray(0, 1000), () => response.socket?.end())
    return true
  })
  const { host } = await mockRegistry(
    t,
    { 1: app },
    ({ url }, response) =>
      url.includes(layer) &&
      response.writeHead(302, { location: `//${cdn.host}${url}?signature=%2F${entries.length}` }).end()
  )
  const { store } = createTestStore(t, { env: { KABUKI_INSECURE_REGISTRIES: cdn.host } })
  await t.rejects(store.pull(`${host}/expired:1`), /request to [^?]*: 401 Unauthorized$/)
  await store.pull(`${host}/app:1`)
  t.strictSame(entries, ['signature=%2F0 undefined', 'signature=%2F1 bytes=1000-'])
})

t.test('a pull retries after a rate limit on a token or manifest request', { skip }, async t => {
  const limits = new Map([
    ['/token', {}],
    [app.digest, { 'retry-after': new Date(0).toUTCString() }]
  ])
  const { host } = await mockRegistry(t, { 1: app }, ({ url, headers }, response) => {
    for (const [part, entries] of limits)
      if (url.includes(part) && limits.delete(part)) return response.writeHead(429, entries).end()
    if (url.startsWith('/token')) return response.end(json({ token: 't' }))
    return (
      !headers.authorization &&
      response.writeHead(401, { 'www-authenticate': `Bearer realm="http://${headers.host}/token"` }).end()
    )
  })
  await createTestStore(t).store.pull(`${host}/app:1`)
  t.equal(limits.size, 0)
})

t.test('a pull handles each kind of credential helper output', { skip }, async t => {
  const { host } = await mockRegistry(t, { 1: app }, async (request, response) => {
    const { url, headers } = request
    if (url.startsWith('/token')) {
      const isKnown = headers.authorization === basic('me:word') || (await text(request)).includes('refresh_token=word')
      return response.writeHead(isKnown ? 200 : 401).end(json({ token: 't' }))
    }
    return (
      !headers.authorization &&
      response.writeHead(401, { 'www-authenticate': `Bearer realm="http://${headers.host}/token"` }).end()
    )
  })
  const { store, home } = createTestStore(t)
  logIn(home, { credsStore: 'absent', credHelpers: { [host]: 'test' } })
  const pull = (script: string) => {
    fs.writeFileSync(`${home}/docker-credential-test`, `#!/bin/sh\n${script}`, { mode: 0o755 })
    return store.pull(`${host}/app:1`)
  }
  for (const Username of ['me', '<token>']) await t.resolves(pull(`echo '${json({ Username, Secret: 'word' })}'`))
  await t.rejects(pull('echo credentials not found in native keychain; exit 1'), /anonymous token: .*401 Unauthorized$/)
  await t.rejects(pull('exit 1'), /docker-credential-test failed: try/)
  await t.rejects(pull('echo word'), /its answer is not valid JSON\)$/)
})

t.test('attestations are skipped in both registries and archives', { skip }, async t => {
  const [annotated, image] = JSON.parse(String(app.blobs.get(app.digest))).manifests
  const unknown = {
    mediaType: `${oci}.manifest.v1+json`,
    digest: digestOf('absent'),
    size: 1,
    platform: { os: 'unknown', architecture: 'unknown' }
  }
  const named = { ...image, annotations: { 'io.containerd.image.name': 'app:1' } }
  const index = json({ schemaVersion: 2, manifests: [unknown, annotated, named] })
  const { host } = await mockRegistry(t, {
    1: { ...app, digest: digestOf(index), blobs: new Map([...app.blobs, [digestOf(index), index]]) }
  })
  const { store } = createTestStore(t)
  t.equal((await store.pull(`${host}/app:1`)).id, app.id)
  const files = [...app.blobs].map(([digest, body]) => ({ name: `blobs/${digest.replace(':', '/')}`, body }))
  t.hasStrict(await store.load(chunksOf(tarOf(...files, { name: 'index.json', body: index }))), [{ id: app.id }])
})
