// Tests the protobuf responses, protobuf watches and /metrics endpoints that upstream components and monitoring tools
// use over HTTPS.

import { readFileSync } from 'node:fs'
import { connect } from 'node:http2'
import t from 'tap'
import { ProtobufCodec } from '../../../../../lib/kubernetes/apiserver/request/protobuf/codec.js'
import { afterFile } from '../../../../support/after-file.js'
import { TestCluster } from '../fixture-cluster.js'

const protobuf = 'application/vnd.kubernetes.protobuf'
const partial = ';as=PartialObjectMetadata;g=meta.k8s.io;v=v1'
const partialList = partial.replace('Metadata', 'MetadataList')
const codec = new ProtobufCodec(
  JSON.parse(readFileSync(new URL('../../../../../resources/protobuf.json', import.meta.url), 'utf8'))
)
const cluster = await TestCluster.start({ listen: true })
const { pki, port } = cluster
if (pki === undefined) throw new Error('no certificates')
const dial = () =>
  connect(`https://127.0.0.1:${port}`, { ca: pki.caPem, cert: pki.admin.certPem, key: pki.admin.keyPem })
let session = dial()
afterFile(() => {
  session.destroy()
  cluster.close()
})

interface HttpResponse {
  readonly status: number
  readonly type: string
  readonly bytes: Buffer
}

const configMaps = '/api/v1/namespaces/default/configmaps'

/**
 * Sends a request. For a watch, pass `watchChunks` to collect the chunks as they arrive. The promise then resolves as
 * soon as the headers are received.
 */
function request(
  path: string,
  accept = '*/*',
  body?: object,
  method = body === undefined ? 'GET' : 'POST',
  watchChunks?: Buffer[]
): Promise<HttpResponse> {
  return new Promise((resolve, reject) => {
    const contentType = body === undefined ? {} : { 'content-type': protobuf }
    const stream = session.request(
      { ':method': method, ':path': path, accept, 'accept-encoding': 'gzip', ...contentType },
      { endStream: body === undefined }
    )
    const chunks: Buffer[] = watchChunks ?? []
    let head: Record<string, unknown> = {}
    stream.on('response', responseHeaders => {
      head = responseHeaders
      if (watchChunks !== undefined)
        resolve({ status: Number(head[':status']), type: String(head['content-type']), bytes: Buffer.alloc(0) })
    })
    stream.on('data', chunk => chunks.push(chunk))
    stream.on('end', () =>
      resolve({ status: Number(head[':status']), type: String(head['content-type']), bytes: Buffer.concat(chunks) })
    )
    stream.on('error', watchChunks === undefined ? reject : () => undefined)
    if (body !== undefined) stream.end(codec.write(body))
  })
}

const configMap = (name: string) => ({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name }, data: { a: name } })

t.test('/metrics/slis reports the results of the health checks', async t => {
  await request('/livez')
  const metrics = String((await request('/metrics/slis')).bytes)
  t.match(metrics, /^kubernetes_healthcheck\{name="etcd",type="livez"\} 1$/m)
  t.match(metrics, /^kubernetes_healthchecks_total\{name="informer-sync",status="success",type="readyz"\} 1$/m)
  t.match(metrics, /^kubernetes_healthchecks_total\{name="ping",status="success",type="livez"\} 2$/m)
})

t.test('objects, lists, metadata and errors are served as protobuf', async t => {
  const schema = {
    openAPIV3Schema: { type: 'object', properties: { a: { type: 'object', additionalProperties: true } } }
  }
  const definition = {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: 'things.example.com' },
    spec: {
      group: 'example.com',
      scope: 'Cluster',
      names: { plural: 'things', kind: 'Thing' },
      versions: [{ name: 'v1', served: true, storage: true, schema }]
    }
  }
  const review = {
    apiVersion: 'authorization.k8s.io/v1',
    kind: 'SelfSubjectAccessReview',
    spec: { resourceAttributes: { verb: 'get' } }
  }
  const things = '/apis/example.com/v1/things'
  const rows: readonly (readonly [
    path: string,
    accept: string,
    body: object | undefined,
    status: number,
    expected: object | string
  ])[] = [
    [configMaps, protobuf, configMap('a'), 201, { kind: 'ConfigMap', metadata: { name: 'a' }, data: { a: 'a' } }],
    [`${configMaps}/a`, `${protobuf},application/json`, undefined, 200, { kind: 'ConfigMap', data: { a: 'a' } }],
    [
      configMaps,
      protobuf,
      undefined,
      200,
      { kind: 'ConfigMapList', items: [{ metadata: { name: 'a' }, data: { a: 'a' } }] }
    ],
    [
      configMaps,
      protobuf + partialList,
      undefined,
      200,
      { kind: 'PartialObjectMetadataList', items: [{ metadata: { name: 'a' } }] }
    ],
    [
      `${configMaps}/a`,
      `${protobuf}${partial}beta1`,
      undefined,
      200,
      { kind: 'PartialObjectMetadata', apiVersion: 'meta.k8s.io/v1beta1', metadata: { name: 'a' } }
    ],
    [
      `${configMaps}/none`,
      protobuf,
      undefined,
      404,
      { kind: 'Status', code: 404, reason: 'NotFound', details: { name: 'none' } }
    ],
    ['/api/v1/nothing', protobuf, undefined, 404, { kind: 'Status', code: 404 }],
    [
      configMaps,
      `${protobuf};as=Table;g=meta.k8s.io;v=v1,application/json;as=Table;g=meta.k8s.io;v=v1`,
      undefined,
      200,
      'application/json'
    ],
    ['/apis/authorization.k8s.io/v1/selfsubjectaccessreviews', protobuf, review, 201, { status: { allowed: true } }],
    ['/api', protobuf, undefined, 200, { kind: 'APIVersions', versions: ['v1'] }],
    ['/apis/apps/v1', protobuf, undefined, 200, { kind: 'APIResourceList', groupVersion: 'apps/v1' }],
    ['/openapi/v2', `${protobuf},application/json`, undefined, 200, 'application/json'],
    ['/version', protobuf, undefined, 200, 'application/json'],
    ['/apis/apiextensions.k8s.io/v1/customresourcedefinitions', protobuf, definition, 201, definition],
    [things, protobuf, undefined, 406, { kind: 'Status', reason: 'NotAcceptable' }],
    [things, `${protobuf},application/json`, undefined, 200, 'application/json'],
    [things, protobuf + partialList, undefined, 200, { kind: 'PartialObjectMetadataList' }],
    [`${configMaps}?watch=1`, 'application/yaml', undefined, 406, 'application/json']
  ]
  for (const [path, accept, body, status, expected] of rows) {
    const response = await request(path, accept, body)
    t.equal(response.status, status, `${path} ${accept}: ${status === response.status ? '' : response.bytes}`)
    t.equal(response.type, typeof expected === 'string' ? expected : protobuf)
    if (typeof expected !== 'string') t.hasStrict(codec.read(response.bytes), expected)
  }
})

/** Decodes length-prefixed metav1.WatchEvent frames into strings of the form "type name resourceVersion". */
function eventsOf(chunks: readonly Buffer[]): string[] {
  const bytes = Buffer.concat(chunks)
  const events: string[] = []
  for (let offset = 0; offset + 4 <= bytes.length;) {
    const end = offset + 4 + bytes.readUInt32BE(offset)
    const frame = bytes.subarray(offset + 4, end)
    const type = frame.subarray(2, 2 + (frame[1] as number)).toString()
    const object = codec.read(frame.subarray(frame.indexOf('k8s\0'))) as {
      metadata: { name?: string; resourceVersion: string }
    }
    events.push(`${type} ${object.metadata.name || 'nothing'} ${object.metadata.resourceVersion}`)
    offset = end
  }
  return events
}

t.test('a protobuf watch can resume after the API server is killed and restarted', async t => {
  const { bytes } = await request(configMaps, protobuf)
  const { metadata } = codec.read(bytes) as { metadata: { resourceVersion: string } }
  const first: Buffer[] = []
  const watchResponse = await request(
    `${configMaps}?watch=1&resourceVersion=${metadata.resourceVersion}`,
    `${protobuf};stream=watch`,
    undefined,
    'GET',
    first
  )
  t.equal(watchResponse.type, `${protobuf};stream=watch`)
  await request(configMaps, protobuf, configMap('b'))
  await cluster.until('the watch receives the first event', () => eventsOf(first).length === 1)
  const [received = ''] = eventsOf(first)
  t.match(received, /^ADDED b \d+$/)

  cluster.host.kill('control-0/apiserver')
  cluster.startServer(0, port)
  await cluster.until('the API server is ready again', () => cluster.facts('control-0/apiserver').ready === true)
  session.destroy()
  session = dial()
  await request(configMaps, protobuf, configMap('c'))
  const second: Buffer[] = []
  const since = received.split(' ')[2]
  await request(`${configMaps}?watch=1&resourceVersion=${since}`, `${protobuf};stream=watch`, undefined, 'GET', second)
  await request(`${configMaps}/b`, protobuf, undefined, 'DELETE')
  await cluster.until('the resumed watch receives two events', () => eventsOf(second).length === 2)
  t.match(eventsOf(second).join(), /^ADDED c \d+,DELETED b \d+$/)
})

t.test('/metrics reports requests, watches and stored objects', async t => {
  await request(`${configMaps}/none`)
  await request(`${configMaps}?limit=1`)
  const { status, type, bytes } = await request('/metrics')
  t.equal(status, 200)
  t.equal(type, 'text/plain; version=0.0.4; charset=utf-8')
  const text = bytes.toString()
  const resourceLabels = 'group="",version="v1",resource="configmaps",subresource=""'
  for (const line of [
    '# TYPE apiserver_request_total counter',
    `apiserver_request_total{verb="GET",dry_run="",${resourceLabels},scope="resource",component="apiserver",code="404"} 1`,
    `apiserver_request_duration_seconds_bucket{verb="LIST",dry_run="",${resourceLabels},scope="namespace",component="apiserver",le="+Inf"} 1`,
    `apiserver_longrunning_requests{verb="WATCH",${resourceLabels},scope="namespace",component="apiserver"} 1`,
    'apiserver_watch_events_total{group="",version="v1",resource="configmaps"} 2',
    'apiserver_storage_objects{resource="namespaces"} 4',
    'apiserver_resource_objects{group="apiextensions.k8s.io",resource="customresourcedefinitions"} 1',
    'apiserver_flowcontrol_nominal_limit_seats{priority_level="workload-low"} 245',
    'etcd_request_duration_seconds_count{operation="create",group="",resource="configmaps"} 1',
    '# TYPE process_resident_memory_bytes gauge'
  ]) {
    t.ok(text.includes(`${line}\n`), line)
  }
  t.match(text, /^kubernetes_build_info\{.*major="1",minor="34".*\} 1$/m)
  t.notOk(
    /^(?!#|[a-z_]+(\{([a-z_]+="[^"]*",?)+\})? [\d.e+-]+$)./m.test(text),
    'each line is a comment or a valid sample'
  )
  for (const path of ['/metrics/cadvisor', '/metrics/slis/x']) t.equal((await request(path)).status, 404, path)
})

t.test('integers in custom objects keep 64-bit precision with every verb and format', async t => {
  const large = '9007199254740993'
  const int64Schema = { type: 'integer', format: 'int64' }
  const properties = {
    id: { ...int64Schema, maximum: 2 ** 63 },
    given: { ...int64Schema, default: '@' },
    set: { type: 'array', 'x-kubernetes-list-type': 'set', items: int64Schema },
    map: {
      type: 'array',
      'x-kubernetes-list-type': 'map',
      'x-kubernetes-list-map-keys': ['id'],
      items: { type: 'object', required: ['id'], properties: { id: int64Schema, name: { type: 'string' } } }
    },
    free: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true }
  }
  const rule = { rule: `!has(self.id) || self.id != ${large} - 1` }
  const definition = {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: 'numbers.example.com' },
    spec: {
      group: 'example.com',
      scope: 'Cluster',
      names: { plural: 'numbers', kind: 'Number' },
      versions: [
        {
          name: 'v1',
          served: true,
          storage: true,
          additionalPrinterColumns: [{ name: 'ID', type: 'integer', jsonPath: '.spec.id' }],
          schema: {
            openAPIV3Schema: {
              type: 'object',
              properties: { spec: { type: 'object', properties, 'x-kubernetes-validations': [rule] } }
            }
          }
        }
      ]
    }
  }
  const send = async (method: string, path: string, type: string, text: string): Promise<string> => {
    const stream = session.request({ ':method': method, ':path': path, 'content-type': type })
    stream.end(text.replaceAll('"@"', large).replaceAll('@', large))
    const chunks: Buffer[] = []
    for await (const chunk of stream) chunks.push(chunk)
    return Buffer.concat(chunks).toString()
  }
  const json = 'application/json'
  t.match(
    await send('POST', '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', json, JSON.stringify(definition)),
    /"storedVersions"/
  )
  const numbers = '/apis/example.com/v1/numbers'
  const received: Buffer[] = []
  await request(`${numbers}?watch=1`, json, undefined, 'GET', received)
  const object = (name: string, spec: string): string =>
    `{"apiVersion":"example.com/v1","kind":"Number","metadata":{"name":"${name}"},"spec":${spec}}`
  const fullSpec =
    '{"id":@,"set":[@,9007199254740992],"map":[{"id":@,"name":"a"},{"id":9007199254740992}],"free":{"a":[-9223372036854775808]}}'
  const assertPrecisionPreserved = (text: string): void => {
    for (const fragment of [
      `"id":${large},`,
      `"given":${large}`,
      `[${large},9007199254740992]`,
      '[-9223372036854775808]'
    ])
      t.ok(text.includes(fragment), `${fragment} appears in ${text}`)
  }
  const apply = 'application/apply-patch+yaml'
  assertPrecisionPreserved(await send('POST', numbers, json, object('a', fullSpec)))
  assertPrecisionPreserved(
    await send('PATCH', `${numbers}/a`, 'application/merge-patch+json', '{"spec":{"free":{"b":@}}}')
  )
  assertPrecisionPreserved(
    await send(
      'PATCH',
      `${numbers}/a`,
      'application/json-patch+json',
      '[{"op":"test","path":"/spec/id","value":@},{"op":"add","path":"/spec/free/c","value":1}]'
    )
  )
  assertPrecisionPreserved(await send('PATCH', `${numbers}/b?fieldManager=x`, apply, object('b', fullSpec)))
  assertPrecisionPreserved(
    await send(
      'PATCH',
      `${numbers}/b?fieldManager=y`,
      apply,
      object('b', '{"map":[{"id":9007199254740992,"name":"other"}],"set":[9007199254740992]}')
    )
  )
  t.match(
    await send('PATCH', `${numbers}/b?fieldManager=y`, apply, object('b', '{"map":[{"id":@,"name":"other"}]}')),
    /conflict with .*\.spec\.map\[id=9007199254740993\]\.name/
  )
  const text = (await request(`${numbers}/b`)).bytes.toString()
  assertPrecisionPreserved(await send('PUT', `${numbers}/b`, json, text.replace('"c":1', '"c":2')))
  assertPrecisionPreserved((await request(numbers)).bytes.toString())
  t.match(
    String((await request(numbers, 'application/json;as=Table;g=meta.k8s.io;v=v1')).bytes),
    `"cells":["a",${large}]`
  )
  t.match(String((await request(`${numbers}/a`, 'application/yaml')).bytes), `id: ${large}\n`)
  t.match(
    await send(
      'POST',
      numbers,
      'application/yaml',
      'apiVersion: example.com/v1\nkind: Number\nmetadata: {name: c}\nspec: {id: @}\n'
    ),
    `"id":${large}`
  )
  t.match(await send('POST', numbers, json, object('d', '{"id":9007199254740992}')), /failed rule/)
  t.match(await send('POST', numbers, json, object('d', '{"set":[@,@]}')), /Duplicate value: 9007199254740993/)
  const pod =
    '{"metadata":{"name":"d"},"spec":{"terminationGracePeriodSeconds":@,"containers":[{"name":"a","image":"a"}]}}'
  t.match(
    await send('POST', '/api/v1/namespaces/default/pods', json, pod),
    /9007199254740993: whole numbers of built-in kinds end at 2\^53 here/
  )
  await cluster.until('the watch receives all events', () => String(Buffer.concat(received)).includes('"name":"c"'))
  for (const line of String(Buffer.concat(received)).split('\n').slice(0, 4)) assertPrecisionPreserved(line)
})
