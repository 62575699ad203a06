// Tests the API over HTTPS, as real clients use it: client certificates, content negotiation, warnings, streaming
// watches and the real kubectl.

import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { type ClientHttp2Session, connect } from 'node:http2'
import { get } from 'node:https'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import t from 'tap'
import { afterFile } from '../../../../support/after-file.js'
import { skipUnlessLong } from '../../../../support/long.js'
import { noKubectl, TestCluster } from '../fixture-cluster.js'

const cluster = await TestCluster.start({ listen: true })
const pki = cluster.pki
if (pki === undefined) throw new Error('no certificates')
const url = `https://127.0.0.1:${cluster.port}`
const admin = connect(url, { ca: pki.caPem, cert: pki.admin.certPem, key: pki.admin.keyPem })
const sessionWithoutCertificate = connect(url, { ca: pki.caPem })
afterFile(() => {
  admin.destroy()
  sessionWithoutCertificate.destroy()
  cluster.close()
})

interface HttpResponse {
  readonly status: number
  readonly bytes: Buffer
  readonly headers: Readonly<Record<string, unknown>>
  readonly text: string
}

interface RequestOptions {
  readonly method?: string
  readonly path: string
  readonly accept?: string
  readonly contentType?: string
  readonly body?: string | Buffer
  readonly headers?: Readonly<Record<string, string>>
}

function request(
  session: ClientHttp2Session,
  { method = 'GET', path, accept, contentType, body, headers: extraHeaders }: RequestOptions
): Promise<HttpResponse> {
  return new Promise((resolve, reject) => {
    const head = {
      ':method': method,
      ':path': path,
      ...(accept === undefined ? {} : { accept }),
      ...(contentType === undefined ? {} : { 'content-type': contentType }),
      ...extraHeaders
    }
    const stream = session.request(head, { endStream: body === undefined })
    let headers: Record<string, unknown> = {}
    const chunks: Buffer[] = []
    stream.on('response', responseHeaders => {
      headers = responseHeaders
    })
    stream.on('data', chunk => chunks.push(chunk))
    stream.on('end', () => {
      const bytes = Buffer.concat(chunks)
      resolve({ status: Number(headers[':status']), headers, bytes, text: bytes.toString() })
    })
    stream.on('error', reject)
    if (body !== undefined) stream.end(body)
  })
}

const table = 'application/json;as=Table;v=v1;g=meta.k8s.io'
const configMaps = '/api/v1/namespaces/default/configmaps'

t.test('an anonymous client can read only health and version, and an invalid token gets 401', async t => {
  for (const path of ['/healthz', '/livez', '/readyz', '/version'])
    t.equal((await request(sessionWithoutCertificate, { path })).status, 200, path)
  t.equal(
    (await request(sessionWithoutCertificate, { path: '/healthz', headers: { authorization: 'Bearer abc' } })).status,
    401
  )
  const denialPrefix = 'User "system:anonymous" cannot'
  const rows: readonly (readonly [path: string, message: string])[] = [
    ['/api', `forbidden: ${denialPrefix} get path "/api"`],
    ['/openapi/v2', `forbidden: ${denialPrefix} get path "/openapi/v2"`],
    ['/none', `forbidden: ${denialPrefix} get path "/none"`],
    ['/api/v1/pods', `pods is forbidden: ${denialPrefix} list resource "pods" in API group "" at the cluster scope`]
  ]
  for (const [path, message] of rows) {
    const body = JSON.parse((await request(sessionWithoutCertificate, { path })).text)
    t.hasStrict(body, { kind: 'Status', reason: 'Forbidden', code: 403, message })
    t.hasStrict(
      JSON.parse((await request(sessionWithoutCertificate, { path, headers: { authorization: 'Basic YTpi' } })).text),
      {
        code: 403
      }
    )
    const response = await request(sessionWithoutCertificate, { path, headers: { authorization: 'Bearer abc' } })
    t.hasStrict(JSON.parse(response.text), {
      kind: 'Status',
      reason: 'Unauthorized',
      code: 401,
      message: 'Unauthorized'
    })
  }
})

t.test('a token authenticates its service account until its bound pod is deleted', async t => {
  await cluster.createDefaultServiceAccount()
  const base = '/api/v1/namespaces/default'
  const path = `${base}/serviceaccounts/default/token`
  const created = await cluster.post(`${base}/pods`, {
    metadata: { name: 'holder' },
    spec: { containers: [{ name: 'c', image: 'i' }] }
  })
  const boundObjectRef = { apiVersion: 'v1', kind: 'Pod', name: 'holder', uid: created.body.metadata.uid }
  const issue = async (spec: object): Promise<{ status: number; body: any }> => {
    const response = await request(admin, { method: 'POST', path, body: JSON.stringify({ spec }) })
    return { status: response.status, body: JSON.parse(response.text) }
  }
  const authenticate = async (token: string): Promise<{ status: number; user: any }> => {
    const headers = { authorization: `Bearer ${token}` }
    const review = { method: 'POST', path: '/apis/authentication.k8s.io/v1/selfsubjectreviews', body: '{}', headers }
    const response = await request(sessionWithoutCertificate, review)
    return { status: response.status, user: JSON.parse(response.text).status?.userInfo }
  }
  const plain = await issue({ expirationSeconds: 600 })
  t.hasStrict(plain, {
    status: 201,
    body: { kind: 'TokenRequest', spec: { audiences: ['https://kubernetes.default.svc.cluster.local'] } }
  })
  const { token } = plain.body.status
  t.hasStrict(JSON.parse(Buffer.from(token.split('.')[1], 'base64url').toString()), {
    sub: 'system:serviceaccount:default:default'
  })
  t.hasStrict(await authenticate(token), { status: 201, user: { username: 'system:serviceaccount:default:default' } })
  const [head, body] = token.split('.')
  for (const forged of [`${token.slice(0, -6)}AAAAAA`, `${head}.${body}.`, `${head}.${body}`, 'x'.repeat(20_000)])
    t.equal((await authenticate(forged)).status, 401, forged.slice(0, 20))
  t.equal(
    (await authenticate((await issue({ audiences: ['vault'] })).body.status.token)).status,
    401,
    'a token for another audience is rejected'
  )
  const bound = (await issue({ boundObjectRef })).body.status.token
  t.hasStrict(await authenticate(bound), {
    status: 201,
    user: { extra: { 'authentication.kubernetes.io/pod-name': ['holder'] } }
  })
  const denied = await request(sessionWithoutCertificate, {
    path: configMaps,
    headers: { authorization: `Bearer ${bound}` }
  })
  t.match(JSON.parse(denied.text), { code: 403, message: /User "system:serviceaccount:default:default" cannot list/ })
  await cluster.remove(`${base}/pods/holder`, { gracePeriodSeconds: 0 })
  t.equal((await authenticate(bound)).status, 401, 'the token is rejected after its pod is deleted')
  for (const [spec, status, message] of [
    [{ expirationSeconds: 599 }, 422, /may not specify a duration less than 10 minutes/],
    [{ boundObjectRef: { apiVersion: 'v1', kind: 'Service', name: 'a' } }, 400, /cannot bind token to object of type/],
    [{ boundObjectRef }, 404, /pods "holder" not found/]
  ] as const) {
    t.match(await issue(spec), { status, body: { message } })
  }
})

t.test('a request with impersonation headers runs as the impersonated user', async t => {
  const reviews = '/apis/authentication.k8s.io/v1/selfsubjectreviews'
  const account = 'system:serviceaccount:shop:cart'
  const rows: readonly (readonly [headers: Record<string, string>, expected: object])[] = [
    [{ 'impersonate-user': 'joe' }, { username: 'joe', groups: ['system:authenticated'] }],
    [
      {
        'impersonate-user': 'joe',
        'impersonate-group': ['a', 'b'],
        'impersonate-uid': '7',
        'impersonate-extra-example.com%2fkey': 'x'
      },
      { username: 'joe', uid: '7', groups: ['a', 'b', 'system:authenticated'], extra: { 'example.com/key': ['x'] } }
    ],
    [
      { 'impersonate-user': account },
      { username: account, groups: ['system:serviceaccounts', 'system:serviceaccounts:shop', 'system:authenticated'] }
    ]
  ]
  for (const [headers, expected] of rows) {
    const { text } = await request(admin, { method: 'POST', path: reviews, body: '{}', headers })
    t.strictSame(JSON.parse(text).status?.userInfo, expected)
  }
  const getErrorStatus = async (path: string, headers: Record<string, string>, session = admin) =>
    JSON.parse((await request(session, { path, headers })).text)
  t.match(await getErrorStatus('/api/v1/nodes', { 'impersonate-user': 'joe' }), {
    code: 403,
    message: /User "joe" cannot list resource "nodes"/
  })
  t.match(await getErrorStatus('/api/v1/nodes', { 'impersonate-group': 'system:masters' }), {
    code: 500,
    message: /must impersonate a user/
  })
  t.hasStrict(await getErrorStatus('/version', { 'impersonate-user': 'joe' }, sessionWithoutCertificate), {
    code: 403,
    message:
      'users "joe" is forbidden: User "system:anonymous" cannot impersonate resource "users" in API group "" at the cluster scope'
  })
})

t.test('request headers and the `pretty` parameter select the encoding and indentation of a response', async t => {
  const json = 'application/json'
  const compact = /^\{"kind"/
  const indented = /^\{\n {2}"kind"/
  const rows: readonly (readonly [path: string, headers: Record<string, string>, status: number, text: RegExp])[] = [
    ['/api/v1/namespaces/default', {}, 200, compact],
    ['/api/v1/namespaces/default?pretty=true', {}, 200, indented],
    ['/api/v1/namespaces/default', { 'user-agent': 'curl/8.5.0' }, 200, indented],
    ['/api/v1/namespaces/default?pretty=false', { 'user-agent': 'curl/8.5.0' }, 200, compact],
    ['/api/v1/namespaces/default', { accept: 'application/json;pretty=1' }, 200, indented],
    ['/api/v1/namespaces/none', { 'user-agent': 'Mozilla/5.0 (X11)' }, 404, indented],
    ['/api/v1/namespaces/default', { accept: 'application/json;sv=2' }, 406, compact],
    ['/api/v1/namespaces/default', { accept: 'application/json;sv=2', 'user-agent': 'curl/8.5.0' }, 406, indented],
    ['/api/v1/namespaces/default', { accept: 'application/json;g=meta.k8s.io;v=v1' }, 406, compact],
    ['/api/v1/namespaces/default', { accept: 'application/vnd.kubernetes.protobuf' }, 200, /^k8s\0/],
    ['/api/v1/namespaces/default', { accept: 'application/cbor, application/json;q=0.1' }, 200, compact],
    [
      '/api/v1/namespaces/default',
      { 'accept-encoding': 'gzip', 'if-none-match': '"x"', range: 'bytes=0-1' },
      200,
      compact
    ],
    ['/api/v1/namespaces/default', { 'x-remote-user': 'joe', 'x-remote-group': 'devs' }, 200, compact],
    // The client certificate takes precedence over the token.
    ['/api/v1/namespaces/default', { authorization: 'Bearer abc' }, 200, compact]
  ]
  for (const [path, headers, status, text] of rows) {
    const response = await request(admin, { path, headers: { accept: json, ...headers } })
    t.equal(response.status, status, `${path} ${JSON.stringify(headers)}`)
    t.match(response.text, text)
  }
})

t.test('the response has the format that the Accept header requests', async t => {
  const created = await request(admin, {
    method: 'POST',
    path: configMaps,
    contentType: 'application/yaml',
    body: 'metadata: {name: a}\ndata: {x: "on"}\n'
  })
  t.equal(created.status, 201)
  t.hasStrict(JSON.parse(created.text), { kind: 'ConfigMap', data: { x: 'on' } })
  t.equal(created.headers['content-type'], 'application/json')
  const yaml = await request(admin, { path: `${configMaps}/a`, accept: 'application/yaml' })
  t.equal(yaml.headers['content-type'], 'application/yaml')
  t.match(yaml.text, /^apiVersion: v1\ndata:\n/)
  const [item] = JSON.parse((await request(admin, { path: configMaps, accept: 'application/json' })).text).items
  t.strictSame(Object.keys(item), ['metadata', 'data'], 'the items of a typed list have no kind or apiVersion')
  const singleRowTable = JSON.parse(
    (await request(admin, { path: `${configMaps}/a`, accept: `${table},application/json` })).text
  )
  t.hasStrict(singleRowTable, {
    kind: 'Table',
    columnDefinitions: [{ name: 'Name' }, { name: 'Data' }, { name: 'Age' }],
    rows: [{ cells: ['a', 1], object: { kind: 'PartialObjectMetadata', metadata: { name: 'a' } } }]
  })
  const tableWithoutObjects = JSON.parse(
    (await request(admin, { path: `${configMaps}?includeObject=None`, accept: table })).text
  )
  t.equal(tableWithoutObjects.rows[0].object, undefined)
  const partial = 'application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io'
  t.hasStrict(JSON.parse((await request(admin, { path: configMaps, accept: partial })).text), {
    kind: 'PartialObjectMetadataList',
    items: [{ kind: 'PartialObjectMetadata' }]
  })
  t.hasStrict(JSON.parse((await request(admin, { path: configMaps, accept: 'text/html' })).text), {
    code: 406,
    reason: 'NotAcceptable'
  })
  t.equal(
    (await request(admin, { path: configMaps, accept: 'application/vnd.kubernetes.protobuf,application/json' }))
      .headers['content-type'],
    'application/vnd.kubernetes.protobuf'
  )
  const review = { method: 'POST', path: '/apis/authentication.k8s.io/v1/selfsubjectreviews', body: '{}' }
  t.equal((await request(admin, { ...review, accept: table })).status, 406, 'a review cannot be returned as a Table')
  const selfReview = await request(admin, { ...review, accept: `${table},application/json` })
  const digest = new X509Certificate(pki.admin.certPem).fingerprint256.replaceAll(':', '').toLowerCase()
  t.hasStrict(JSON.parse(selfReview.text).status.userInfo, {
    username: 'kubernetes-admin',
    extra: { 'authentication.kubernetes.io/credential-id': [`X509SHA256=${digest}`] }
  })
  const outgoingRequest = {
    path: '/apis',
    accept: 'application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList,application/json'
  }
  const discovery = await request(admin, outgoingRequest)
  const { etag } = discovery.headers
  t.equal((await request(admin, { ...outgoingRequest, headers: { 'if-none-match': String(etag) } })).status, 304)
  t.equal(discovery.headers['content-type'], 'application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList')
  const { kind, items } = JSON.parse(discovery.text)
  t.equal(kind, 'APIGroupDiscoveryList')
  t.ok(items.some(({ metadata }: { metadata: { name: string } }) => metadata.name === 'apps'))
})

t.test('a watch that requests a WebSocket upgrade is rejected with 400', async t => {
  const headers = { connection: 'Upgrade', upgrade: 'websocket' }
  const certificates = { ca: pki.caPem, cert: pki.admin.certPem, key: pki.admin.keyPem }
  const status = await new Promise((resolve, reject) => {
    const outgoingRequest = get(`${url}${configMaps}?watch=1`, { headers, agent: false, ...certificates }, response => {
      response.resume()
      resolve(response.statusCode)
    })
    outgoingRequest.on('error', reject)
  })
  t.equal(status, 400)
})

t.test('a Deployment whose pods would violate PodSecurity is created with a warning', async t => {
  const labels = { 'pod-security.kubernetes.io/enforce': 'baseline' }
  const namespace = JSON.stringify({ metadata: { name: 'guarded', labels } })
  t.equal((await request(admin, { method: 'POST', path: '/api/v1/namespaces', body: namespace })).status, 201)
  const path = '/apis/apps/v1/namespaces/guarded/deployments'
  const template = {
    metadata: { labels: { a: 'b' } },
    spec: { hostPID: true, containers: [{ name: 'c', image: 'nginx' }] }
  }
  const body = JSON.stringify({ metadata: { name: 'web' }, spec: { selector: { matchLabels: { a: 'b' } }, template } })
  const created = await request(admin, { method: 'POST', path, body })
  t.equal(created.status, 201)
  t.equal(
    created.headers.warning,
    '299 - "would violate PodSecurity \\"baseline:latest\\": host namespaces (hostPID=true)"'
  )
})

t.test('an unknown field causes a warning by default, and no warning with fieldValidation=Ignore', async t => {
  const body = JSON.stringify({ metadata: { name: 'warned' }, foo: 1 })
  const warned = await request(admin, { method: 'POST', path: configMaps, body })
  t.equal(warned.status, 201)
  t.equal(warned.headers.warning, '299 - "unknown field \\"foo\\""')
  const nonAsciiBody = JSON.stringify({ metadata: { name: 'beyond' }, 'schön 世界': 1 })
  const nonAsciiResponse = await request(admin, { method: 'POST', path: configMaps, body: nonAsciiBody })
  t.equal(
    Buffer.from(nonAsciiResponse.headers.warning as string, 'latin1').toString(),
    '299 - "unknown field \\"schön 世界\\""'
  )
  t.equal(nonAsciiResponse.status, 201)
  const ignored = await request(admin, {
    method: 'POST',
    path: `${configMaps}?fieldValidation=Ignore`,
    body: body.replace('warned', 'ignored')
  })
  t.equal(ignored.headers.warning, undefined)
})

t.test('oversized and malformed request bodies are rejected', async t => {
  t.hasStrict(
    JSON.parse(
      (await request(admin, { method: 'POST', path: configMaps, body: Buffer.alloc((3 << 20) + 1, 'x') })).text
    ),
    {
      code: 413,
      reason: 'RequestEntityTooLarge'
    }
  )
  const damaged = Buffer.concat([Buffer.from('k8s\0'), Buffer.from([0x0a, 0xff])])
  const response = await request(admin, {
    method: 'POST',
    path: configMaps,
    contentType: 'application/vnd.kubernetes.protobuf',
    body: damaged
  })
  t.match(JSON.parse(response.text), { code: 400, reason: 'BadRequest', message: /not a valid protobuf message/ })
})

t.test('a watch streams objects or tables, and a slow reader receives every event', async t => {
  const openWatch = (path: string, accept?: string) => {
    const stream = admin.request({ ':path': path, ...(accept === undefined ? {} : { accept }) })
    const watchState = { text: '', ended: false, stream }
    stream.on('data', chunk => {
      watchState.text += chunk
    })
    stream.on('end', () => {
      watchState.ended = true
    })
    return watchState
  }
  const parseEvents = (watchState: {
    text: string
  }): { type: string; object: { kind: string; metadata: { name: string } } }[] =>
    watchState.text
      .split('\n')
      .slice(0, -1)
      .map(line => JSON.parse(line))
  const path = '/api/v1/namespaces/kube-public/configmaps'
  const plain = openWatch(`${path}?watch=1&timeoutSeconds=2`)
  const tables = openWatch(`${path}?watch=1`, table)
  const padding = 'x'.repeat(100_000)
  await cluster.host.withClockStopped(async () => {
    for (let index = 0; index < 30; index++)
      await cluster.post(path, { metadata: { name: `m${index}` }, data: { padding } })
    await cluster.until(
      'both watches receive all events',
      () => parseEvents(plain).length === 30 && parseEvents(tables).length === 30
    )
  })
  const pausedWatch = openWatch(`${path}?watch=1`)
  pausedWatch.stream.pause()
  await once(pausedWatch.stream, 'response')
  t.hasStrict(parseEvents(tables)[0], { type: 'ADDED', object: { kind: 'Table', rows: [{ cells: ['m0', 1] }] } })
  pausedWatch.stream.resume()
  await cluster.until('the resumed watch receives 3 MB of initial events', () => parseEvents(pausedWatch).length === 30)
  await cluster.until('the watch ends at its timeout', () => plain.ended)
  pausedWatch.stream.close()
  tables.stream.close()
})

t.test('OpenAPI documents support content negotiation, gzip and HTTP caching', async t => {
  const v2 = 'application/com.github.proto-openapi.spec.v2@v1.0+protobuf'
  const fetchDocument = async (path: string, accept?: string, headers?: Record<string, string>) =>
    request(admin, { path, ...(accept === undefined ? {} : { accept }), ...(headers === undefined ? {} : { headers }) })
  const rows: readonly (readonly [path: string, accept: string | undefined, expected: string])[] = [
    ['/openapi/v2', undefined, 'application/json'],
    ['/openapi/v2', v2, 'application/com.github.proto-openapi.spec.v2.v1.0+protobuf'],
    ['/openapi/v2', `application/json;q=0.5, ${v2}`, 'application/com.github.proto-openapi.spec.v2.v1.0+protobuf'],
    ['/openapi/v2', `*/*, ${v2}`, 'application/com.github.proto-openapi.spec.v2.v1.0+protobuf'],
    ['/openapi/v2', `application/json, ${v2};q=0.5`, 'application/json'],
    [
      '/openapi/v3/api/v1',
      'application/com.github.proto-openapi.spec.v3.v1.0+protobuf',
      'application/com.github.proto-openapi.spec.v3.v1.0+protobuf'
    ],
    ['/openapi/v3/api/v1', v2, '406'],
    ['/openapi/v2', 'text/html', '406'],
    ['/openapi/v3', v2, 'application/json'],
    ['/openapi/v3/apis/none/v1', undefined, '404']
  ]
  for (const [path, accept, expected] of rows) {
    const { status, headers } = await fetchDocument(path, accept)
    t.equal(status === 200 ? headers['content-type'] : String(status), expected, `${path} ${accept}`)
  }
  const plain = await fetchDocument('/openapi/v2', v2)
  const gzip = await fetchDocument('/openapi/v2', v2, { 'accept-encoding': 'deflate, gzip;q=0.5' })
  t.equal(gzip.headers['content-encoding'], 'gzip')
  t.strictSame(gunzipSync(gzip.bytes), plain.bytes)
  t.equal(
    (await fetchDocument('/openapi/v2', v2, { 'accept-encoding': 'gzip;q=0' })).headers['content-encoding'],
    undefined
  )
  const { etag } = plain.headers
  t.match(etag, /^"[0-9A-F]{128}"$/)
  t.match(await fetchDocument('/openapi/v2', v2, { 'if-none-match': `"other", W/${etag}` }), {
    status: 304,
    text: /^$/,
    headers: { etag }
  })
  t.equal((await fetchDocument('/openapi/v2', v2, { 'if-none-match': '"other"' })).status, 200)
  const { paths } = JSON.parse((await fetchDocument('/openapi/v3')).text)
  const hashedUrl = paths['apis/apps/v1'].serverRelativeURL
  t.match((await fetchDocument(hashedUrl)).headers, { 'cache-control': /immutable/, vary: 'Accept' })
  t.hasStrict(await fetchDocument('/openapi/v3/apis/apps/v1?hash=old'), {
    status: 301,
    headers: { location: hashedUrl }
  })
})

t.test(
  'everyday commands of the real kubectl work against the server',
  { skip: skipUnlessLong || noKubectl },
  async t => {
    const manifest = join(cluster.directory, 'applied.yaml')
    writeFileSync(manifest, 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: applied}\ndata: {k: v}\n')
    const list = join(cluster.directory, 'list.yaml')
    const configMap = (name: string): string => `apiVersion: v1\nkind: ConfigMap\nmetadata: {name: ${name}}\n`
    const items = [configMap('north'), configMap('south')]
      .map(text => `- ${text.trimEnd().replaceAll('\n', '\n  ')}\n`)
      .join('')
    writeFileSync(list, `apiVersion: v1\nkind: List\nitems:\n${items}`)
    const unknownKindFile = join(cluster.directory, 'unknown.yaml')
    const gadget = 'apiVersion: example.com/v1\nkind: Gadget\nmetadata: {name: middle}\n'
    writeFileSync(unknownKindFile, [configMap('first'), gadget, configMap('last')].join('---\n'))
    const typedListFile = join(cluster.directory, 'typed.json')
    const configMapNamed = (name: string) => ({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name } })
    writeFileSync(
      typedListFile,
      JSON.stringify({
        apiVersion: 'v1',
        kind: 'ConfigMapList',
        items: [configMapNamed('east'), configMapNamed('west')]
      })
    )
    const wrongVersionFile = join(cluster.directory, 'absent.yaml')
    writeFileSync(wrongVersionFile, 'apiVersion: v1\nkind: Deployment\nmetadata: {name: misplaced}\n')
    const steps: readonly (readonly [string, RegExp])[] = [
      ['version', /Server Version: v1.34/],
      ['create namespace shop', /namespace\/shop created/],
      ['-n shop create deployment web --image=nginx --replicas=2 --port=80', /deployment.apps\/web created/],
      ['-n shop expose deployment web --type=NodePort', /service\/web exposed/],
      ['-n shop get deployments,services', /deployment.apps\/web +0\/2[\s\S]*service\/web +NodePort +10\.96/],
      ['-n shop scale deployment web --replicas=5', /deployment.apps\/web scaled/],
      ['-n shop get deployment web --subresource=scale', /^NAME +DESIRED +AVAILABLE +AGE\nweb +5 +0 +/],
      [`-n shop create -f ${typedListFile}`, /^configmap\/east created\nconfigmap\/west created\n$/],
      [`-n shop create -f ${wrongVersionFile}`, /no matches for kind "Deployment" in version "v1"/],
      ['auth can-i --list', /\*\.\* +\[\] +\[\] +\[\*\]/],
      ['-n shop set image deployment/web nginx=nginx:2', /image updated/],
      [
        '-n shop get deployment web -o jsonpath={.spec.replicas}{.spec.template.spec.containers[0].image}',
        /^5nginx:2$/
      ],
      ['-n shop patch deployment web -p {"metadata":{"labels":{"a":"b"}}}', /patched/],
      [`-n shop apply --server-side -f ${manifest}`, /configmap\/applied serverside-applied/],
      [`-n shop apply --server-side --field-manager=other -f ${manifest}`, /configmap\/applied serverside-applied/],
      ['-n shop patch configmap applied -p {"data":{"k":"w"}}', /patched/],
      [
        `-n shop apply --server-side -f ${manifest}`,
        /Apply failed with 1 conflict: conflict with "kubectl-patch" using v1: .data.k/
      ],
      [`-n shop apply --server-side --force-conflicts -f ${manifest}`, /serverside-applied/],
      [`-n shop apply -f ${list}`, /^configmap\/north created\nconfigmap\/south created\n$/],
      [`-n shop apply --validate=false -f ${list}`, /^configmap\/north unchanged\nconfigmap\/south unchanged\n$/],
      [
        `-n shop apply -f ${unknownKindFile}`,
        /^configmap\/first created\nconfigmap\/last created\nerror: .*no matches for kind "Gadget"/
      ],
      ['-n shop label deployment web a=c --overwrite', /labeled/],
      [
        '-n shop get endpoints',
        /Warning: v1 Endpoints is deprecated in v1.33\+; use discovery.k8s.io\/v1 EndpointSlice/
      ],
      ['-n shop get deployments -l a=c --no-headers', /^web/],
      ['-n shop create secret generic s --from-literal=k=v', /secret\/s created/],
      ['-n shop create configmap bad/name --from-literal=k=v', /Invalid value: "bad\/name"/],
      ['-n shop create serviceaccount default', /created/],
      ['-n shop run p --image=nginx', /pod\/p created/],
      ['-n shop get pods', /p +0\/1 +Pending/],
      ['-n shop logs p', /^$/],
      ['-n shop describe pod p', /QoS Class: +BestEffort/],
      ['-n shop delete pod p --wait=true', /pod "p" deleted/],
      ['explain deployment.spec.replicas', /FIELD: replicas <integer>/],
      ['explain deployment.spec.replicas --output=plaintext-openapiv2', /FIELD: +replicas <integer>/],
      ['api-resources', /deployments +deploy +apps\/v1 +true +Deployment/],
      ['auth can-i create pods', /yes/],
      ['auth can-i create pods --as joe', /^no/],
      ['create rolebinding joe --clusterrole=edit --user=joe', /created/],
      ['auth can-i create pods --as joe', /^yes/],
      ['get rolebinding joe -o wide', /ClusterRole\/edit +\S+ +joe/],
      ['auth whoami', /kubernetes-admin/],
      ['get events -A', /No resources found/],
      ['delete namespace shop --wait=false', /namespace "shop" deleted/],
      ['get namespace shop', /Terminating/],
      ['get nothing', /the server doesn't have a resource type "nothing"/]
    ]
    for (const [command, expected] of steps) {
      t.match(await cluster.kubectl(command.split(' ')), expected, `kubectl ${command}`)
    }
  }
)
