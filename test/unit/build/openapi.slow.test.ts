import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { deflateRawSync } from 'node:zlib'
import t from 'tap'
import { helmPath, kubectlPath, missingClient } from '../../../build/kubectl-helm-binaries.js'
import { readZipMember } from '../../../build/read-file-from-zip.js'
import { publishedKinds } from '../../../build/schemas/served-kinds.js'
import { readResource } from '../../../lib/io/resources/node/port.js'
import { kubernetesVersions, versionedResourceName } from '../../../lib/kubernetes/feature-gates/index.js'
import { OpenApiEncoder } from '../../../lib/kubernetes/openapi/index.js'

type Document = any

const read = (name: string): Document => JSON.parse(new TextDecoder().decode(readResource(name)))
const index: { paths: Record<string, { serverRelativeURL: string }> } = read('openapi/index.json')

t.test('the OpenAPI index lists a document with a content hash for each group version', async t => {
  const expected = new Set(
    publishedKinds('1.34')
      .filter(({ plural }) => plural !== '')
      .map(({ group, version }) => (group === '' ? `api/${version}` : `apis/${group}/${version}`))
  )
  t.strictSame(new Set(Object.keys(index.paths)), expected.add('apis/kabuki.dev/v1'))
  for (const [name, { serverRelativeURL }] of Object.entries(index.paths)) {
    t.match(serverRelativeURL, new RegExp(`^/openapi/v3/${name}\\?hash=[0-9A-F]{128}$`))
    t.equal(read(`openapi/v3/${name}.json`).openapi, '3.0.0', name)
  }
})

t.test('every $ref in every OpenAPI document resolves', async t => {
  const names = Object.keys(index.paths).map(path => `openapi/v3/${path}.json`)
  for (const name of [
    ...names,
    ...kubernetesVersions.map(version => versionedResourceName(version, 'openapi/v2.json'))
  ]) {
    const document = read(name)
    const schemaNames = new Set(Object.keys(document.definitions ?? document.components.schemas))
    const references = [
      ...JSON.stringify(document).matchAll(/"\$ref":"#\/(?:definitions|components\/schemas)\/([^"]+)"/g)
    ]
    t.ok(references.length > 10, name)
    t.strictSame(
      references.filter(([, target]) => !schemaNames.has(target as string)),
      [],
      name
    )
  }
})

// The expected bytes come from github.com/google/gnostic-models v0.7.0 (ParseDocument, then proto.Marshal).
const protobufCases: readonly (readonly [version: 2 | 3, document: object, base64: string])[] = [
  [
    2,
    {
      swagger: '2.0',
      info: { title: 't', version: 'v1' },
      paths: {
        '/a': {
          parameters: [{ in: 'path', name: 'n', required: true, type: 'string', uniqueItems: true }],
          patch: {
            operationId: 'p',
            parameters: [
              { in: 'query', name: 'q', type: 'integer' },
              { in: 'body', name: 'body', required: true, schema: { $ref: '#/definitions/A' } }
            ],
            responses: { '200': { description: 'OK', schema: { type: 'object' } } },
            'x-n': 7
          }
        }
      },
      definitions: {
        A: {
          type: 'object',
          required: ['s'],
          properties: {
            s: { type: 'string', default: '' },
            l: { type: 'array', items: { type: 'integer' } },
            m: { additionalProperties: { type: 'string' } }
          }
        }
      },
      security: [{ B: [] }],
      securityDefinitions: { B: { in: 'header', name: 'authorization', type: 'apiKey' } }
    },
    'CgMyLjASBwoBdBICdjFCnAESmQEKAi9hEpIBQnIqAXBCGQoXEhUaExIFcXVlcnkiAXEyB2ludGVnZXJCJQojCiESBGJvZHkaBGJvZHkgASoRCg8jL2RlZmluaXRpb25zL0FKHgocCgMyMDASFQoTCgJPSxINCguyAQgKBm9iamVjdGoLCgN4LW4SBBICNwpKHAoaEhgiFggBEgRwYXRoIgFuKgZzdHJpbmeYAQFKawppCgFBEmSaAQFzsgEICgZvYmplY3TKAVIKFwoBcxISKgUSAyIiCrIBCAoGc3RyaW5nCiAKAWwSG7IBBwoFYXJyYXm6AQ4KDLIBCQoHaW50ZWdlcgoVCgFtEhCqAQ0KC7IBCAoGc3RyaW5nYgcKBQoBQhIAaigKJgoBQhIhEh8KBmFwaUtleRINYXV0aG9yaXphdGlvbhoGaGVhZGVy'
  ],
  [
    3,
    {
      openapi: '3.0.0',
      info: { title: 't', version: 'v1' },
      paths: {
        '/a': {
          post: {
            operationId: 'p',
            parameters: [{ in: 'query', name: 'q', schema: { type: 'integer' } }],
            requestBody: { content: { '*/*': { schema: { $ref: '#/components/schemas/A' } } }, required: true },
            responses: { '200': { description: 'OK' } },
            'x-n': 7
          }
        }
      },
      components: {
        schemas: {
          A: {
            type: 'object',
            properties: {
              s: { type: 'string', default: '' },
              n: { type: 'integer', default: 0 },
              o: { allOf: [{ $ref: '#/components/schemas/A' }], default: {} },
              b: { type: 'boolean', default: false }
            }
          }
        },
        securitySchemes: { B: { in: 'header', name: 'authorization', type: 'apiKey' } }
      }
    },
    'CgUzLjAuMBIHCgF0MgJ2MSJ0CnIKAi9hEmwyaioBcDIaChgKAXESBXF1ZXJ5UgwKCsoBB2ludGVnZXI6KwopEiUKIwoDKi8qEhwKGhIYChYjL2NvbXBvbmVudHMvc2NoZW1hcy9BGAFCDxINCgMyMDASBgoECgJPS2oLCgN4LW4SBBICNwoqvAEKjwEKjAEKAUEShgEKgwHKAQZvYmplY3T6AXcKFQoBcxIQCg7KAQZzdHJpbmeKAgIaAAodCgFuEhgKFsoBB2ludGVnZXKKAgkJAAAAAAAAAAAKJwoBbxIiCiDSARoSGAoWIy9jb21wb25lbnRzL3NjaGVtYXMvQYoCAAoWCgFiEhEKD8oBB2Jvb2xlYW6KAgIQADooCiYKAUISIQofCgZhcGlLZXkaDWF1dGhvcml6YXRpb24iBmhlYWRlcg=='
  ]
]

t.test('the protobuf encoding of OpenAPI documents matches upstream', async t => {
  for (const [version, document, expected] of protobufCases) {
    t.equal(
      Buffer.from(new OpenApiEncoder(version).encode(document)).toString('base64'),
      expected,
      `the encoding of OpenAPI v${version} matches`
    )
  }
  const limited = (maximum: number | bigint): object => ({
    swagger: '2.0',
    definitions: { A: { type: 'integer', maximum } }
  })
  const encoded = (maximum: number | bigint): Uint8Array => new OpenApiEncoder(2).encode(limited(maximum))
  t.strictSame(
    encoded(9223372036854775807n),
    encoded(2 ** 63),
    'the largest int64, which Traefik uses as a limit, is encoded as a float64'
  )
  t.throws(() => new OpenApiEncoder(2).encode({ swagger: '2.0', tags: [] }), /Document has no field for tags/)
})

t.test('operation IDs are unique and match upstream', async t => {
  const { paths, definitions } = read('openapi/v2.json')
  const nameOf = (path: string, method: string): string => paths[path][method].operationId
  t.equal(nameOf('/api/v1/namespaces/{namespace}/pods', 'get'), 'listCoreV1NamespacedPod')
  t.equal(
    nameOf('/apis/apps/v1/namespaces/{namespace}/deployments', 'delete'),
    'deleteAppsV1CollectionNamespacedDeployment'
  )
  t.equal(nameOf('/apis/rbac.authorization.k8s.io/v1/clusterroles', 'post'), 'createRbacAuthorizationV1ClusterRole')
  t.strictSame(paths['/apis/rbac.authorization.k8s.io/v1/clusterroles'].post.tags, ['rbacAuthorization_v1'])
  const names = Object.values<Document>(paths).flatMap(({ parameters: _, ...methods }) =>
    Object.values<Document>(methods).map(({ operationId }) => operationId)
  )
  t.equal(new Set(names).size, names.length)
  t.equal(
    nameOf('/apis/authorization.k8s.io/v1/subjectaccessreviews', 'post'),
    'createAuthorizationV1SubjectAccessReview'
  )
  t.strictSame(definitions['io.k8s.api.core.v1.Container'].properties.imagePullPolicy.enum, [
    'Always',
    'IfNotPresent',
    'Never'
  ])
  t.strictSame(definitions['io.k8s.api.core.v1.PersistentVolumeSpec'].properties.accessModes.items.enum.length, 4)
  const { devices } = definitions['io.k8s.api.resource.v1.ResourceClaimStatus'].properties
  t.strictSame(devices['x-kubernetes-list-map-keys'], ['driver', 'device', 'pool', 'shareID'])
})

t.test('the OpenAPI documents have the extensions and parameters that kubectl needs', async t => {
  const core = read('openapi/v3/api/v1.json')
  const pod = core.paths['/api/v1/namespaces/{namespace}/pods/{name}']
  const gvk = { group: '', version: 'v1', kind: 'Pod' }
  t.hasStrict(pod.patch, { 'x-kubernetes-action': 'patch', 'x-kubernetes-group-version-kind': gvk })
  t.ok(pod.patch.requestBody.content['application/strategic-merge-patch+json'])
  for (const [path, method] of [
    ['/api/v1/namespaces/{namespace}/pods', 'post'],
    ['/api/v1/namespaces/{namespace}/pods/{name}', 'patch'],
    ['/api/v1/namespaces/{namespace}/pods/{name}', 'put']
  ] as const) {
    const names = core.paths[path][method].parameters.map((parameter: Document) => parameter.name)
    t.ok(
      names.includes('fieldValidation') && names.includes('fieldManager') && names.includes('dryRun'),
      `${method} ${path} has the fieldValidation, fieldManager and dryRun parameters`
    )
  }
  t.hasStrict(core.paths['/api/v1/namespaces/{namespace}/pods'].get, {
    'x-kubernetes-action': 'list',
    'x-kubernetes-group-version-kind': gvk
  })
  t.hasStrict(
    core.paths['/api/v1/namespaces/{namespace}/pods/{name}/eviction'].post['x-kubernetes-group-version-kind'],
    {
      group: 'policy',
      version: 'v1',
      kind: 'Eviction'
    }
  )
  t.hasStrict(core.paths['/api/v1/namespaces/{namespace}/pods/{name}/exec'].get, {
    'x-kubernetes-action': 'connect',
    'x-kubernetes-group-version-kind': { kind: 'PodExecOptions' }
  })
  const { schemas } = core.components
  t.strictSame(schemas['io.k8s.api.core.v1.Pod']['x-kubernetes-group-version-kind'], [gvk])
  const { volumes, nodeSelector } = schemas['io.k8s.api.core.v1.PodSpec'].properties
  t.hasStrict(volumes, {
    'x-kubernetes-patch-strategy': 'merge,retainKeys',
    'x-kubernetes-patch-merge-key': 'name',
    'x-kubernetes-list-type': 'map',
    'x-kubernetes-list-map-keys': ['name']
  })
  t.hasStrict(nodeSelector, { 'x-kubernetes-map-type': 'atomic' })
  t.match(schemas['io.k8s.api.core.v1.ContainerPort'].properties.protocol, { default: 'TCP', description: /\S/ })
  t.hasStrict(schemas['io.k8s.api.core.v1.Pod'].properties.spec, {
    allOf: [{ $ref: '#/components/schemas/io.k8s.api.core.v1.PodSpec' }],
    default: {}
  })
  t.hasStrict(schemas['io.k8s.apimachinery.pkg.util.intstr.IntOrString'], {
    format: 'int-or-string',
    oneOf: [{ type: 'integer' }, { type: 'string' }]
  })
  for (const [name, model] of Object.entries<Document>(schemas))
    for (const field of model.required ?? [])
      t.ok(model.properties[field], `the required field ${name}.${field} is defined`)
  t.strictSame(Object.keys(core.paths['/api/v1/componentstatuses']), ['get'], 'only supported methods are documented')
})

t.test(
  'kubectl explain and kubectl apply work from the OpenAPI documents alone',
  { skip: missingClient('kubectl') || missingClient('helm') },
  async t => {
    const requests: string[] = []
    const patches: string[] = []
    const server = await serve(requests, patches)
    const home = mkdtempSync(join(tmpdir(), 'kubectl-'))
    t.teardown(() => {
      server.close()
      rmSync(home, { recursive: true })
    })
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    const kubectl = (...args: string[]) => run(kubectlPath(), home, '-s', url, ...args)

    t.match(await kubectl('version', '--client'), /v1\.34\./)
    t.match(await run(helmPath(), home, 'version', '--short'), /^v4\./)
    const explained = await kubectl('explain', 'deployment.spec.template.spec.containers.ports')
    t.match(
      explained,
      /FIELD: ports <\[\]ContainerPort>[\s\S]*containerPort\t<integer> -required-[\s\S]*protocol\t<string>/
    )
    t.match(await kubectl('explain', 'pod.spec'), /affinity\t<Affinity>\n\s+Affinity is/)

    t.match(await kubectlApply(home, url, JSON.stringify(desired)), /deployment.apps\/web configured/)
    t.strictSame(JSON.parse(patches[0] ?? '').spec, {
      template: {
        spec: { '$setElementOrder/containers': [{ name: 'web' }], containers: [{ name: 'web', image: 'nginx:2' }] }
      }
    })
    t.ok(requests.some(request => request.startsWith('GET /openapi/v3/apis/apps/v1?hash=')))
    t.ok(requests.some(request => /^PATCH .*fieldValidation=Strict/.test(request)))
    t.notOk(
      requests.some(request => request.includes('/openapi/v2')),
      'kubectl does not request OpenAPI v2'
    )
  }
)

t.test('the zip reader rejects an invalid archive, a missing member and a bad checksum', async t => {
  t.throws(() => readZipMember(Buffer.alloc(100), 'x'), /no end of directory/)
  t.throws(() => readZipMember(archiveOf('a', 'text'), 'b'), /no member b/)
  t.equal(readZipMember(archiveOf('a', 'text'), 'a').toString(), 'text')
  const damaged = archiveOf('a', 'text')
  damaged.writeUInt32LE(0, damaged.length - 22 - 47 + 16)
  t.throws(() => readZipMember(damaged, 'a'), /checksum/)
})

const container = { name: 'web', image: 'nginx:1' }
const desired = deploymentOf([{ ...container, image: 'nginx:2' }])
const applied = deploymentOf([container])
const live = {
  ...deploymentOf([container, { name: 'injected', image: 'sidecar:1' }]),
  metadata: {
    ...applied.metadata,
    annotations: { 'kubectl.kubernetes.io/last-applied-configuration': JSON.stringify(applied) }
  }
}

function deploymentOf(containers: readonly object[]) {
  const template = { metadata: { labels: { app: 'web' } }, spec: { containers } }
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'web', namespace: 'default', annotations: {} },
    spec: { selector: { matchLabels: { app: 'web' } }, template }
  }
}

/** Starts a fake API server with two kinds and one object, which serves the generated documents. */
function serve(requests: string[], patches: string[]): Promise<Server> {
  const verbs = ['create', 'delete', 'get', 'list', 'patch', 'update', 'watch']
  const resourceList = (groupVersion: string, name: string, kind: string) => ({
    kind: 'APIResourceList',
    apiVersion: 'v1',
    groupVersion,
    resources: [{ name, singularName: kind.toLowerCase(), namespaced: true, kind, verbs }]
  })
  const groupVersion = { groupVersion: 'apps/v1', version: 'v1' }
  const responses: Record<string, object> = {
    '/api': { kind: 'APIVersions', versions: ['v1'] },
    '/apis': {
      kind: 'APIGroupList',
      apiVersion: 'v1',
      groups: [{ name: 'apps', versions: [groupVersion], preferredVersion: groupVersion }]
    },
    '/api/v1': resourceList('v1', 'pods', 'Pod'),
    '/apis/apps/v1': resourceList('apps/v1', 'deployments', 'Deployment'),
    '/apis/apps/v1/namespaces/default/deployments/web': live,
    '/openapi/v3': index
  }
  const server = createServer((request, response) => {
    requests.push(`${request.method} ${request.url}`)
    const path = new URL(request.url ?? '', 'http://host').pathname
    let body = ''
    request.on('data', chunk => {
      body += chunk
    })
    request.on('end', () => {
      if (request.method === 'PATCH') patches.push(body)
      const payload = responses[path] ?? (path.startsWith('/openapi/v3/') ? read(`${path.slice(1)}.json`) : undefined)
      response.writeHead(payload ? 200 : 404, { 'content-type': 'application/json' })
      response.end(
        JSON.stringify(
          payload ?? { kind: 'Status', apiVersion: 'v1', status: 'Failure', code: 404, reason: 'NotFound' }
        )
      )
    })
  })
  return new Promise(resolve => server.listen(0, '127.0.0.1', () => resolve(server)))
}

function run(file: string, home: string, ...args: string[]): Promise<string> {
  return new Promise(resolve => {
    execFile(file, args, { env: { HOME: home }, cwd: home }, (_, stdout, stderr) => resolve(stdout + stderr))
  })
}

function kubectlApply(home: string, url: string, manifest: string): Promise<string> {
  return new Promise(resolve => {
    const child = execFile(
      kubectlPath(),
      ['-s', url, 'apply', '-f', '-'],
      { env: { HOME: home }, cwd: home },
      (_, stdout, stderr) => resolve(stdout + stderr)
    )
    child.stdin?.end(manifest)
  })
}

/** Builds a zip archive with one file. */
function archiveOf(name: string, text: string): Buffer {
  const packed = deflateRawSync(text)
  const sizes = Buffer.alloc(12)
  sizes.writeUInt32LE(0x3b8ba7c7, 0) // CRC-32 of 'text'
  sizes.writeUInt32LE(packed.length, 4)
  sizes.writeUInt32LE(text.length, 8)
  const local = Buffer.alloc(30)
  local.writeUInt32LE(0x04034b50, 0)
  local.writeUInt16LE(8, 8)
  sizes.copy(local, 14)
  local.writeUInt16LE(name.length, 26)
  const entry = Buffer.alloc(46)
  entry.writeUInt32LE(0x02014b50, 0)
  entry.writeUInt16LE(8, 10)
  sizes.copy(entry, 16)
  entry.writeUInt16LE(name.length, 28)
  const end = Buffer.alloc(22)
  end.writeUInt32LE(0x06054b50, 0)
  end.writeUInt16LE(1, 10)
  end.writeUInt32LE(local.length + name.length + packed.length, 16)
  return Buffer.concat([local, Buffer.from(name), packed, entry, Buffer.from(name), end])
}
