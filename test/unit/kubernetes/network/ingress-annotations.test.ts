// Tests how the router handles the annotations of ingress-nginx, over real sockets.

import * as http from 'node:http'
import t from 'tap'
import {
  routeOptionsOf,
  unsupportedAnnotations
} from '../../../../lib/kubernetes/controllers/ingress/ingress-annotations.js'
import { buildRoutes } from '../../../../lib/kubernetes/controllers/ingress/routes.js'
import { verifyPassword } from '../../../../lib/kubernetes/network/ingress-router/node/htpasswd.js'
import { afterFile } from '../../../support/after-file.js'
import { skipUnlessLoopbackRange } from '../../../support/prerequisites.js'
import { reserveAddresses } from '../../../support/reservations.js'
import { PortHarness } from '../../io/port-harness.js'

t.test('passwords are verified against htpasswd hashes', async t => {
  // These are the examples from Apache's documentation of its password formats.
  for (const hash of ['$apr1$r31.....$HqJZimcKQFAMYayBlzkrA/', '{SHA}VBPuJHI7uixaa6LQGWx4s+5GKNE=', 'myPassword']) {
    t.ok(verifyPassword('myPassword', hash), hash)
    t.notOk(verifyPassword('mypassword', hash))
  }
  for (const hash of ['$2y$05$abc', 'rqXexS6ZhobKA', '{SSHA}abcd'])
    t.notOk(verifyPassword(hash, hash), 'an unsupported hash matches no password, not even its own text')
})

const claimed = await reserveAddresses()
afterFile(() => claimed.release())
const skip = claimed.loopback === 'one' && (skipUnlessLoopbackRange || 'this system has only 127.0.0.1')
const address = `127.${claimed.podOctet}.255.1`

/**
 * Starts a backend that responds with its name and the request's Host and X-Forwarded-Prefix headers. It never responds
 * to `/slow`.
 */
const backend = (name: string): Promise<http.Server & { readonly port: number }> =>
  new Promise(resolve => {
    const server = http.createServer(({ url, headers }, response) => {
      if (url === '/slow') return
      response.end(`${name} ${headers.host} ${headers['x-forwarded-prefix'] ?? ''}`.trim())
    })
    server.listen(0, '127.0.0.1', () =>
      resolve(Object.assign(server, { port: (server.address() as { port: number }).port }))
    )
  })

const prefix = 'nginx.ingress.kubernetes.io/'
const ingress = (host: string, service: string, annotations: Record<string, string>) => ({
  metadata: {
    namespace: 'shop',
    name: `${host}-${service}`,
    annotations: Object.fromEntries(Object.entries(annotations).map(([name, value]) => [`${prefix}${name}`, value]))
  },
  spec: {
    rules: [
      {
        host,
        http: {
          paths: [{ path: '/', pathType: 'Prefix', backend: { service: { name: service, port: { number: 80 } } } }]
        }
      }
    ]
  }
})

const basic = (text: string) => ({ authorization: `Basic ${btoa(text)}` })

// Each row has annotations, a request and the expected response, which is formatted as status, body and headers.
const rows: [say: Record<string, string>, request: string, headers: object, answer: RegExp][] = [
  [{}, 'GET /', {}, /^200 old row0.test /],
  [{ 'permanent-redirect': 'https://new.test/x' }, 'GET /a', {}, /^301 .*"location":"https:\/\/new.test\/x"/],
  [{ 'temporal-redirect': 'https://new.test' }, 'GET /a', {}, /^302 /],
  [{ 'app-root': '/app' }, 'GET /', {}, /^302 .*"location":"http:\/\/\S+\/app"/],
  [{ 'app-root': '/app' }, 'GET /app', {}, /^200 old/],
  [{ 'force-ssl-redirect': 'true' }, 'GET /a?b', {}, /^308 .*"location":"https:\/\/[^/]+\/a\?b"/],
  [{ 'whitelist-source-range': '10.0.0.0/8' }, 'GET /', {}, /^403/],
  [{ 'whitelist-source-range': '10.0.0.0/8, 127.0.0.1' }, 'GET /', {}, /^200/],
  [{ 'denylist-source-range': '127.0.0.0/8' }, 'GET /', {}, /^403/],
  [{ 'auth-type': 'basic', 'auth-secret': 'users' }, 'GET /', {}, /^401 [\s\S]*Basic realm=/],
  [{ 'auth-type': 'basic', 'auth-secret': 'users' }, 'GET /', basic('foo:bar'), /^401/],
  [{ 'auth-type': 'basic', 'auth-secret': 'users' }, 'GET /', basic('foo:myPassword'), /^200 old/],
  [{ 'auth-type': 'basic', 'auth-secret': 'nobody' }, 'GET /', basic('foo:myPassword'), /^401/],
  [{ 'enable-cors': 'true' }, 'GET /', { origin: 'https://a.test' }, /^200 old .*"access-control-allow-origin":"\*"/],
  [
    { 'enable-cors': 'true', 'cors-allow-origin': 'https://*.a.test' },
    'OPTIONS /',
    { origin: 'https://b.a.test' },
    /^204 .*"https:\/\/b.a.test"/
  ],
  [
    { 'enable-cors': 'true', 'cors-allow-origin': 'https://a.test' },
    'GET /',
    { origin: 'https://b.test' },
    /^200 old (?!.*access-control)/
  ],
  [{ 'upstream-vhost': 'inner.test', 'x-forwarded-prefix': '/api' }, 'GET /', {}, /^200 old inner.test \/api/],
  [{ 'proxy-body-size': '1k' }, 'POST /', { 'content-length': '2000' }, /^413/],
  [{ 'proxy-read-timeout': '1' }, 'GET /slow', {}, /^504/],
  [{ 'rewrite-target': '/other' }, 'GET /slow', {}, /^200/]
]

const canaries: [say: Record<string, string>, headers: object, of: number, isNew: number][] = [
  [{ 'canary-weight': '20' }, {}, 10, 2],
  [{ 'canary-by-header': 'X-New' }, { 'x-new': 'always' }, 2, 2],
  [{ 'canary-by-header': 'X-New', 'canary-weight': '100' }, { 'x-new': 'never' }, 2, 0],
  [{ 'canary-by-header': 'X-Region', 'canary-by-header-value': 'eu' }, { 'x-region': 'eu' }, 2, 2],
  [{ 'canary-by-header': 'X-Region', 'canary-by-header-pattern': '^e' }, { 'x-region': 'us' }, 2, 0],
  [{ 'canary-by-cookie': 'new' }, { cookie: 'a=b; new=always' }, 2, 2]
]

t.test("the router handles requests according to their Ingress's annotations", { skip }, async t => {
  const [old, fresh] = [await backend('old'), await backend('new')]
  const harness = await PortHarness.start(
    'router',
    async () => (await import('../../../../lib/kubernetes/network/ingress-router/node/port.js')).router,
    {}
  )
  t.teardown(() => {
    harness.kill()
    for (const server of [old, fresh]) server.close().closeAllConnections()
  })
  const ingresses = rows.map(([annotations], at) => ingress(`row${at}.test`, 'old', annotations))
  for (const [at, [annotations]] of canaries.entries())
    ingresses.push(
      ingress(`canary${at}.test`, 'old', {}),
      ingress(`canary${at}.test`, 'new', { canary: 'true', ...annotations })
    )
  ingresses.push(
    ingress('sticky.test', 'both', { affinity: 'cookie' }),
    ingress('alias.test', 'old', { 'server-alias': 'other.test' })
  )
  const servicePorts: [string, number[]][] = [
    ['old', [old.port]],
    ['new', [fresh.port]],
    ['both', [old.port, fresh.port]]
  ]
  const users = {
    metadata: { namespace: 'shop', name: 'users' },
    data: { auth: btoa('foo:$apr1$r31.....$HqJZimcKQFAMYayBlzkrA/\n') }
  }
  const routes = buildRoutes({
    ingresses,
    classes: [],
    services: new Map(
      servicePorts.map(([name]) => [`shop/${name}`, { metadata: {}, spec: { ports: [{ port: 80 }] } }])
    ),
    slices: servicePorts.flatMap(([name, ports]) =>
      ports.map(port => ({
        metadata: { namespace: 'shop', labels: { 'kubernetes.io/service-name': name } },
        ports: [{ name: '', port }],
        endpoints: [{ addresses: ['127.0.0.1'] }]
      }))
    ),
    secrets: new Map([['shop/users', users]])
  })
  const reply = await harness.ask<{ moved: { to: { port: number } }[] }>('route', { address, ...routes })
  if (!reply.ok) throw new Error(reply.error.detail)
  const port = reply.value.moved[0]?.to.port ?? 80
  const send = (host: string, request: string, headers: object): Promise<string> =>
    new Promise((resolve, reject) => {
      const [method, path] = request.split(' ')
      const outgoing = http.request(
        { host: address, port, method, path, agent: false, headers: { host, ...headers } },
        response => {
          let text = ''
          response.on('data', data => {
            text += data
          })
          response.on('end', () => resolve(`${response.statusCode} ${text} ${JSON.stringify(response.headers)}`))
        }
      )
      outgoing.on('error', reject)
      outgoing.end()
    })
  for (const [at, [annotations, request, headers, response]] of rows.entries())
    t.match(await send(`row${at}.test`, request, headers), response, `${request} ${JSON.stringify(annotations)}`)
  for (const [at, [annotations, headers, requestCount, canaryCount]] of canaries.entries()) {
    let found = 0
    for (let i = 0; i < requestCount; i++)
      if (/^200 new/.test(await send(`canary${at}.test`, 'GET /', headers))) found++
    t.equal(found, canaryCount, `canary ${JSON.stringify(annotations)} ${JSON.stringify(headers)}`)
  }
  t.match(await send('other.test', 'GET /', {}), /^200 old/, 'a server alias routes to the same backend')
  const first = await send('sticky.test', 'GET /', {})
  const [, cookie] = /"set-cookie":\["(INGRESSCOOKIE=\w+); Path=\/; HttpOnly"/.exec(first) ?? []
  for (let i = 0; i < 3; i++) {
    const again = await send('sticky.test', 'GET /', { cookie })
    t.equal(again.slice(0, 7), first.slice(0, 7), 'the affinity cookie sends a client to the same backend')
    t.notMatch(again, /set-cookie/)
  }
})

t.test('unsupported annotations are reported by name', t => {
  const annotations = {
    affinity: 'ip',
    'backend-protocol': 'GRPC',
    'auth-url': 'http://x',
    'enable-cors': 'true',
    'limit-rps': '5'
  }
  t.strictSame(
    unsupportedAnnotations(ingress('a', 'b', annotations)),
    ['affinity', 'backend-protocol', 'auth-url', 'limit-rps'].map(name => prefix + name)
  )
  t.equal(routeOptionsOf(ingress('a', 'b', {}), new Map()), undefined)
  t.end()
})
