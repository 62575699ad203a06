// A stand-in for upstream's sample aggregated API server, which serves the flunders of `wardle.example.com`.
//
// It stores objects in memory and ignores its etcd flag. It supports reads and writes, but not patch or watch. It
// trusts every client, because it is meant to run behind the main API server.

import { errors, formatTime, StatusError } from '../../kubernetes/object/index.js'
import type { Flow } from '../../runtime/actor/index.js'
import { loadCertificate } from './agnhost/certificate.js'
import { GoFlags } from './go-flags.js'
import type { Image, ProgramContext, ProgramHandlers, ProgramResponse } from './stand-in-program-interface.js'
import { exitOnTermination, jsonResponse, textResponse } from './web/http-server.js'

export const sampleApiserver: Image = {
  repositories: ['registry.k8s.io/sample-apiserver'],
  entrypoint: ['/sample-apiserver'],
  cmd: [],
  stopSignal: 'SIGTERM',
  program: { start }
}

const group = 'wardle.example.com'
const apiVersion = `${group}/v1alpha1`
const groupResource = { group, resource: 'flunders' }
const portDefault = 443
const flundersMax = 10_000

interface Flunder {
  readonly metadata?: Readonly<Record<string, unknown>> & { readonly name?: string; readonly generateName?: string }
  readonly [field: string]: unknown
}

const verbs = ['create', 'delete', 'deletecollection', 'get', 'list', 'update']
const version = { groupVersion: apiVersion, version: 'v1alpha1' }
const apiGroup = { name: group, versions: [version], preferredVersion: version }
const documents: Readonly<Record<string, object>> = {
  '/apis': { kind: 'APIGroupList', apiVersion: 'v1', groups: [apiGroup] },
  [`/apis/${group}`]: { kind: 'APIGroup', apiVersion: 'v1', ...apiGroup },
  [`/apis/${apiVersion}`]: {
    kind: 'APIResourceList',
    apiVersion: 'v1',
    groupVersion: apiVersion,
    resources: [{ name: 'flunders', singularName: 'flunder', namespaced: true, kind: 'Flunder', verbs }]
  }
}

function* start(process: ProgramContext): Flow<ProgramHandlers> {
  const flags = new GoFlags(process.argv.slice(1), 'secure-port tls-cert-file tls-private-key-file etcd-servers')
  const tls = yield* loadCertificate(
    process,
    flags.text('tls-cert-file', 'localhost.crt'),
    flags.text('tls-private-key-file', 'localhost.key')
  )
  if (typeof tls === 'string') {
    process.err(`Error: ${tls}`)
    process.exit(1)
    return {}
  }
  process.listenHttp(flags.number('secure-port', portDefault), tls)
  const flunders = new Flunders(process)
  return {
    http({ method, path: target, body }) {
      const [path = ''] = target.split('?', 1)
      const document = documents[path.replace(/(.)\/$/, '$1')]
      if (document !== undefined) return jsonResponse(document)
      if (['/healthz', '/livez', '/readyz'].includes(path)) return textResponse(200, 'ok')
      try {
        return flunders.handleRequest(method, path, body)
      } catch (error) {
        if (error instanceof StatusError) return jsonResponse(error.status, error.code)
        throw error
      }
    },
    signal: exitOnTermination(process)
  }
}

const collection = /^\/apis\/wardle\.example\.com\/v1alpha1(?:\/namespaces\/([^/]+))?\/flunders(?:\/([^/]+))?$/

class Flunders {
  readonly #process: ProgramContext
  readonly #all = new Map<string, Flunder>() // The keys have the form `NAMESPACE/NAME`.
  #revision = 1

  constructor(process: ProgramContext) {
    this.#process = process
  }

  handleRequest(method: string, path: string, body: Uint8Array): ProgramResponse {
    const [found, namespace = '', name = ''] = collection.exec(path) ?? []
    if (found === undefined) throw errors.unknownPath()
    switch (name === '' ? `${method} all` : method) {
      case 'GET all':
        return jsonResponse(this.#list(namespace))
      case 'POST all':
        return jsonResponse(this.#create(namespace, parseFlunder(body)), 201)
      case 'DELETE all': {
        const deleted = this.#list(namespace)
        for (const { metadata } of deleted.items) this.#all.delete(`${metadata?.namespace}/${metadata?.name}`)
        return jsonResponse(deleted)
      }
      case 'GET':
        return jsonResponse(this.#get(namespace, name))
      case 'PUT':
        return jsonResponse(
          this.#write(namespace, name, {
            ...parseFlunder(body),
            metadata: { ...parseFlunder(body).metadata, uid: this.#get(namespace, name).metadata?.uid }
          })
        )
      case 'DELETE': {
        const { metadata } = this.#get(namespace, name)
        this.#all.delete(`${namespace}/${name}`)
        const details = { name, group, kind: 'flunders', uid: metadata?.uid }
        return jsonResponse({ kind: 'Status', apiVersion: 'v1', metadata: {}, status: 'Success', details })
      }
      default:
        throw errors.unknownMethod()
    }
  }

  #list(namespace: string) {
    const items = [...this.#all.values()].filter(
      ({ metadata }) => namespace === '' || metadata?.namespace === namespace
    )
    return { kind: 'FlunderList', apiVersion, metadata: { resourceVersion: String(this.#revision) }, items }
  }

  #get(namespace: string, name: string): Flunder {
    const found = this.#all.get(`${namespace}/${name}`)
    if (found === undefined) throw errors.notFound(groupResource, name)
    return found
  }

  #create(namespace: string, flunder: Flunder): Flunder {
    const { name = '', generateName = '' } = flunder.metadata ?? {}
    const finalName = name || (generateName && `${generateName}${this.#revision}`)
    if (finalName === '') throw errors.badRequest('name or generateName is required')
    if (this.#all.has(`${namespace}/${finalName}`)) throw errors.alreadyExists(groupResource, finalName)
    if (this.#all.size >= flundersMax) throw errors.serviceUnavailable(`there are ${flundersMax} flunders`)
    const { uid } = this.#process.pod
    const creationTimestamp = formatTime(this.#process.nowMs)
    const generated = { uid: `${uid.slice(0, 24)}${this.#revision.toString(16).padStart(12, '0')}`, creationTimestamp }
    return this.#write(namespace, finalName, { ...flunder, metadata: { ...flunder.metadata, ...generated } })
  }

  #write(namespace: string, name: string, flunder: Flunder): Flunder {
    const metadata = { ...flunder.metadata, name, namespace, resourceVersion: String(++this.#revision) }
    const written = { kind: 'Flunder', apiVersion, metadata, spec: flunder.spec ?? {}, status: {} }
    this.#all.set(`${namespace}/${name}`, written)
    return written
  }
}

function parseFlunder(body: Uint8Array): Flunder {
  try {
    const parsed = JSON.parse(new TextDecoder().decode(body)) as Flunder | null
    if (typeof parsed === 'object' && parsed !== null) return parsed
  } catch {}
  throw errors.badRequest('the body is no flunder in JSON')
}
