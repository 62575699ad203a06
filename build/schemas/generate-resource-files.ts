// Generates `dist/resources` from upstream's packages.
//
// The files are regenerated only when an input changes: `api.txt`, the versions of the packages, the served kinds, the
// schemas of the kabuki.dev API group, or the generator itself.

import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { pack } from '../../lib/io/resources/node/port.js'
import {
  defaultVersion,
  type KubernetesVersion,
  kubernetesVersions,
  versionedResourceName
} from '../../lib/kubernetes/feature-gates/index.js'
import {
  buildCustomKindTemplate,
  buildDocuments,
  buildIndex,
  buildSwagger,
  type Models,
  OpenApiEncoder,
  type Operation,
  operationsFromTemplate,
  selectServedOperations
} from '../../lib/kubernetes/openapi/index.js'
import { packageVersion } from '../kubectl-helm-binaries.js'
import { checkout, dist } from '../paths.js'
import { clientPackage, readClientModels } from './client-models.js'
import { etcdClientVersion, readEtcdProtos } from './etcd-protos.js'
import { kabukiGroupDocuments, kabukiGroupSchemas } from './kabuki-group.js'
import { buildModels } from './openapi-models.js'
import { readOperations } from './openapi-operations.js'
import { buildMessages } from './protobuf.js'
import { namedKinds, publishedKinds, servedKinds } from './served-kinds.js'
import { buildSchemas, rootsOf } from './structural-schemas.js'
import { apiTableFile, readApiTable } from './table-of-go-structs.js'

const resources = join(dist, 'resources')
const stampFile = join(dist, 'cache', 'resources.stamp')

type Content = string | Uint8Array

/** Brings `dist/resources` up to date. Returns false if it already was. */
export function buildResources(): boolean {
  const stamp = hashInputs()
  if (existsSync(resources) && existsSync(stampFile) && readFileSync(stampFile, 'utf8') === stamp) return false
  rmSync(stampFile, { force: true })
  rmSync(join(resources, 'openapi'), { recursive: true, force: true })
  const [classes, operations] = [readClientModels(), readOperations()]
  const packs = new Map<string, Record<string, Content>>()
  for (const version of kubernetesVersions) {
    const types = readApiTable(version)
    const models = buildModels(version, types, classes)
    const tables = {
      'schemas.json': buildSchemas(models, namedKinds),
      'protobuf.json': buildMessages(types, rootsOf(models, namedKinds))
    }
    for (const [name, table] of Object.entries(tables)) {
      if (version === defaultVersion) write(join(resources, name), JSON.stringify(table))
      else write(join(resources, `${versionedResourceName(version, name)}.gz`), gzipSync(JSON.stringify(table)))
    }
    for (const [name, content] of Object.entries(openApiFiles(version, models, operations)))
      packs.set(name, { ...packs.get(name), [versionedResourceName(version, `openapi/${name}`)]: content })
  }
  for (const [name, versions] of packs) write(join(resources, 'openapi', `${name}.pack`), pack(versions))
  write(join(resources, 'etcd.json'), JSON.stringify(readEtcdProtos()))
  write(stampFile, stamp)
  return true
}

/** Returns each OpenAPI document as JSON and as protobuf, and the hashes that clients use as cache keys. */
function openApiFiles(
  version: KubernetesVersion,
  models: Models,
  clientOperations: readonly Operation[]
): Record<string, Content> {
  const machinery = buildCustomKindTemplate(models, clientOperations)
  const published = publishedKinds(version)
  const paths = new Set(clientOperations.map(({ path }) => path))
  // The JavaScript client covers the whole core group, but lacks the kinds and subresources that were added after its
  // release.
  const newer = servedKinds(version).flatMap(kind => (kind.group === '' ? [] : operationsFromTemplate(kind, machinery)))
  const operations = selectServedOperations(
    [...clientOperations, ...newer.filter(({ path }) => !paths.has(path))],
    published,
    models
  )
  const files: Record<string, Content> = { 'machinery.json': JSON.stringify(machinery) }
  const add = (name: string, document: unknown): string => {
    files[name] = JSON.stringify(document)
    // This hash is the document's ETag in every encoding.
    return createHash('sha512').update(files[name]).digest('hex').toUpperCase()
  }
  const v3Encoder = new OpenApiEncoder(3)
  const hashes = new Map<string, string>()
  for (const [name, document] of [
    ...buildDocuments(models, operations, published),
    ...kabukiGroupDocuments(machinery)
  ]) {
    hashes.set(name, add(`v3/${name}.json`, document))
    files[`v3/${name}.pb`] = v3Encoder.encode(document)
  }
  const swagger = buildSwagger(models, operations, published)
  files['v2.pb'] = new OpenApiEncoder(2).encode(swagger)
  add('hashes.json', {
    ...Object.fromEntries([...hashes].map(([name, hash]) => [`v3/${name}`, hash])),
    v2: add('v2.json', swagger),
    v3: add('index.json', buildIndex(hashes))
  })
  return files
}

function hashInputs(): string {
  const hash = createHash('sha256')
    .update(`${packageVersion(clientPackage)} ${etcdClientVersion()}`)
    .update(readFileSync(apiTableFile))
  for (const folder of [
    'build/schemas',
    'lib/io/resources/node',
    'lib/kubernetes/openapi',
    'lib/kubernetes/names',
    'lib/runtime/protobuf'
  ]) {
    const directory = join(checkout, folder)
    for (const file of readdirSync(directory).sort())
      if (file.endsWith('.ts')) hash.update(readFileSync(join(directory, file)))
  }
  const served = kubernetesVersions.map(version =>
    servedKinds(version).map(({ schemaName, subresources }) => [schemaName, subresources])
  )
  return hash.update(JSON.stringify([served, kabukiGroupSchemas])).digest('hex')
}

function write(path: string, content: Content): void {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, content)
}
