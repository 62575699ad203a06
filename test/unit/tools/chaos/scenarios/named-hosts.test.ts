// Tests which hosts are read from a container, which Service each one means, and which request matches an Ingress's
// route.

import t from 'tap'
import { routesOf } from '../../../../../lib/tools/chaos/scenarios/accounting/ingress-routes.js'
import { findNamedHosts, findNamedService } from '../../../../../lib/tools/chaos/scenarios/accounting/named-hosts.js'

const hostsIn = (env, container = {}) =>
  findNamedHosts({ name: 'main', ...container }, new Map(Object.entries(env)), String).map(
    ({ host, port }) => `${host}:${port ?? '?'}`
  )

t.test('variables name hosts in URLs, with ports, and where their name says so', async t => {
  for (const [env, expected] of [
    [{ CART: 'cart:7070' }, ['cart:7070']],
    [{ API: 'http://api/v1' }, ['api:80']],
    [{ DSN: 'postgres://user:word@db:5432/shop' }, ['db:5432']],
    [{ DSN: 'jdbc:postgresql://db/shop' }, ['db:?']],
    [{ DSN: 'mongodb://a.db:27017,b.db:27017/?x=1' }, ['a.db:27017', 'b.db:27017']],
    [{ DB_HOST: 'db', DB_PORT: '5432' }, ['db:5432']],
    [{ PGHOST: 'db', PGPORT: '5432' }, ['db:5432']],
    [{ API_URL: 'http://api', API_PORT: '8080' }, ['api:8080']],
    [{ PEER: 'db.shop.svc.cluster.local' }, ['db.shop.svc.cluster.local:?']],
    [{ DB_HOST: 'DB', API: 'HTTP://Api', CART: 'Cart:7070' }, ['db:?', 'api:80', 'cart:7070']],
    [{ ECHO: 'tcp://echo:7' }, ['echo:7']],
    [{ IMAGE_SERVICE_URL: 'http://images', ALLOWED_HOSTS: 'shop' }, ['images:80', 'shop:?']],
    [{ SERVICE_NAME: 'cart', DB_USER: 'db' }, []],
    [{ SIDECAR_IMAGE: 'node:22', BASE: 'redis:7', OTHER: 'team/node:22' }, []],
    [{ NO_PROXY: 'db.shop.svc', LISTEN_ADDR: '0.0.0.0:80' }, []]
  ])
    t.strictSame(hostsIn(env), expected, JSON.stringify(env))
})

t.test('commands and probes name hosts, unless a shell completes the name', async t => {
  for (const [line, expected] of [
    ['until nc -z -w 1 backend 8080; do sleep 1; done', ['backend:8080']],
    ['until nslookup db; do sleep 1; done', ['db:?']],
    ['curl -H Accept:text/plain http://api', ['api:80']],
    ['pg_isready -h db', ['db:?']],
    ['server --redis=cache:6379', ['cache:6379']],
    ['curl -f "http://api:8080/ready"', ['api:8080']],
    ['curl http://web-$i.web:80; nc -z db-$i 5432; ping $NAME.db.shop.svc', []],
    ['chown user:1000x /data; echo backend; dockerd --host=unix:///run/docker.sock', []]
  ])
    t.strictSame(hostsIn({}, { command: ['sh', '-c', line] }), expected, line)
  t.strictSame(
    hostsIn({}, { args: [`${'echo; '.repeat(10_000)}nc db 5432`] }),
    ['db:5432'],
    'a long script is read to its end'
  )
  t.strictSame(hostsIn({}, { readinessProbe: { exec: { command: ['nc', '-z', 'db', '5432'] } } }), ['db:5432'])
  t.strictSame(hostsIn({}, { lifecycle: { preStop: { exec: { command: ['curl', 'http://registry'] } } } }), [
    'registry:80'
  ])
  t.strictSame(hostsIn({}, { args: ['--image-service=http://images', '--image=node:22'] }), ['images:80'])
  t.strictSame(
    hostsIn({ PEER: 'db' }, { command: ['sh', '-c', 'nc -z $PEER 5432'] }),
    ['db:5432'],
    'a shell expands a known variable'
  )
})

t.test('a host means a Service of the manifests only if it has the name of that Service', async t => {
  const service = (name, namespace, clusterIP = '10.0.0.1') => ({ metadata: { name, namespace }, spec: { clusterIP } })
  const services = [
    service('payments', 'shop'),
    service('peers', 'shop', 'None'),
    service('db', 'data'),
    service('grafana', 'default')
  ]
  for (const [host, expected] of [
    ['payments', 'payments'],
    ['payments.shop.svc.cluster.local.', 'payments'],
    ['payments.shop.cluster.local', 'payments'],
    ['db.data', 'db'],
    ['db', 'db'],
    ['web-0.peers', 'peers'],
    ['web-0.peers.shop.svc', 'peers'],
    ['paymnts', undefined],
    ['payments-0', undefined],
    ['grafana', undefined],
    ['grafana.monitoring.svc', undefined],
    ['grafana.com', undefined],
    ['db.other.svc', undefined],
    ['payments.example.com', undefined],
    ['kubernetes.default.svc', undefined]
  ])
    t.equal(findNamedService(host, 'shop', services)?.metadata.name, expected, host)
})

t.test('each route gets a request that matches it', async t => {
  const requestFor = (host, path, annotations = {}) => {
    const [route] = routesOf({ metadata: { annotations }, spec: { rules: [{ host, http: { paths: [{ path }] } }] } })
    return [route.host, route.path]
  }
  const regex = { 'nginx.ingress.kubernetes.io/use-regex': 'true' }
  t.strictSame(requestFor('*.example', '/cart'), ['any.example', '/cart'])
  t.strictSame(requestFor(undefined, undefined), ['kabuki.invalid', '/'])
  for (const [pattern, path] of [
    ['/api(/|$)(.*)', '/api'],
    ['/(cart|basket)/.+', '/cart/x'],
    ['/items/[0-9]+', '/items/1'],
    ['/[A-F]{3}', undefined]
  ])
    t.strictSame(requestFor('a', pattern, regex), ['a', path], pattern)
})
