// Watches the objects in each namespace of a cluster, and presents them under names that are the same on both clusters.

import type { Server } from './api-server-client.js'
import { collectionOf, kindByPlural } from './scenario-context.js'

const mirrored = [
  ...[
    'configmaps',
    'controllerrevisions',
    'cronjobs',
    'daemonsets',
    'deployments',
    'endpoints',
    'endpointslices',
    'events',
    'jobs'
  ],
  ...['namespaces', 'persistentvolumeclaims', 'poddisruptionbudgets', 'pods', 'replicasets', 'replicationcontrollers'],
  ...['resourcequotas', 'secrets', 'serviceaccounts', 'services', 'statefulsets']
]

const kindsWithObservedGeneration = [
  'DaemonSet',
  'Deployment',
  'PodDisruptionBudget',
  'ReplicaSet',
  'ReplicationController',
  'StatefulSet'
]

/** Lists whose order is arbitrary, because controllers fill them in map or hash order. */
const unordered = new Set(['endpoints', 'addresses', 'notReadyAddresses', 'subsets'])

interface Namespace {
  readonly objects: Map<string, any>
  /**
   * Maps each template hash to a placeholder with its image name. Entries are never removed, because Events refer to
   * deleted objects.
   */
  readonly hashes: Map<string, string>
  readonly generated: Map<string, string>
}

export class ClusterMirror {
  readonly server: Server
  readonly #namespaces = new Map<string, Namespace>()

  #watchError: string | undefined

  private constructor(server: Server) {
    this.server = server
  }

  static async of(server: Server): Promise<ClusterMirror> {
    const mirror = new ClusterMirror(server)
    for (const plural of mirrored) {
      await server.watch(`${collectionOf(kindByPlural(plural))}?watch=1&resourceVersion=0`, ({ type, object }) =>
        mirror.#handleEvent(type, object)
      )
    }
    return mirror
  }

  objects(namespace: string, kind: string): any[] {
    return [...this.#namespace(namespace).objects.values()].filter(object => object.kind === kind)
  }

  /** Returns true if a controller or the scheduler has not yet processed some object. */
  hasUnreconciledObjects(namespace: string): boolean {
    return [...this.#namespace(namespace).objects.values()].some(({ kind, metadata, status }) => {
      if (kind === 'Pod') return status.conditions === undefined
      if (kind === 'Job' || kind === 'ResourceQuota') return Object.keys(status).length === 0
      return kindsWithObservedGeneration.includes(kind) && status.observedGeneration !== metadata.generation
    })
  }

  /**
   * Returns the objects by kind and name, such as `Pod[web-<v1>-*]`. Objects with the same `generateName` are numbered.
   * Events are compared by presence and not by count.
   */
  view(namespace: string): Record<string, Record<string, unknown>> {
    if (this.#watchError !== undefined) throw new Error(this.#watchError)
    const { objects, hashes, generated } = this.#namespace(namespace)
    let text = JSON.stringify([...objects.values()])
    for (const [name, placeholder] of [...generated, ...hashes].sort(([a], [b]) => b.length - a.length))
      text = text.replaceAll(name, placeholder)
    const all: any[] = JSON.parse(text, (field, value) =>
      unordered.has(field) && Array.isArray(value) ? sorted(value, endpointKey) : value
    )
    const view: Record<string, Record<string, unknown>> = { Event: {} }
    for (const kind of mirrored) view[kindByPlural(kind).kind] = {}
    for (const object of sorted(all, objectKey)) {
      const byName = view[object.kind] ?? {}
      const isEvent = object.kind === 'Event'
      const name = isEvent ? eventText(object) : object.metadata.name
      let count = 1
      while (!isEvent && `[${name}#${count}]` in byName) count++
      byName[object.metadata.generateName?.endsWith('-') && name.endsWith('*') ? `[${name}#${count}]` : `[${name}]`] =
        isEvent ? true : object
    }
    return view
  }

  #handleEvent(type: string, object: any): void {
    const { metadata, kind } = object
    if (metadata?.uid === undefined) {
      this.#watchError ??= `a watch ended: ${type} ${JSON.stringify(object)}`
      return
    }
    const { objects, hashes, generated } = this.#namespace(metadata.namespace ?? metadata.name)
    if (type === 'DELETED') objects.delete(metadata.uid)
    else objects.set(metadata.uid, object)
    const { name, generateName, labels = {} } = metadata
    if (generateName !== undefined && /^[a-z0-9]{5}$/.test(name.slice(generateName.length)))
      generated.set(name, `${generateName}*`)
    if (kind === 'Job' && /-\d{8}$/.test(name)) hashes.set(name.slice(-8), '<minute>')
    const hash =
      labels['pod-template-hash'] ?? labels['controller.kubernetes.io/hash'] ?? labels['controller-revision-hash']
    const template = kind === 'ReplicaSet' ? object.spec.template : object.data?.spec?.template
    if (hash !== undefined && template !== undefined) hashes.set(hash, `<${template.spec.containers[0].image}>`)
  }

  #namespace(name: string): Namespace {
    const namespace = this.#namespaces.get(name) ?? { objects: new Map(), hashes: new Map(), generated: new Map() }
    this.#namespaces.set(name, namespace)
    return namespace
  }
}

const eventText = ({
  involvedObject: { kind, name },
  source,
  reportingComponent,
  type,
  reason,
  message
}: any): string => `${kind} ${name}, ${source?.component ?? reportingComponent}: ${type} ${reason}: ${message}`

const sorted = <T>(items: readonly T[], keyOf: (item: T) => string): T[] =>
  [...items].sort((a, b) => Number(keyOf(a) > keyOf(b)) - Number(keyOf(a) < keyOf(b)))

const endpointKey = (item: any): string =>
  JSON.stringify([item?.targetRef?.name, item?.conditions?.ready, item?.conditions?.terminating, item?.ports])

/** A sort key that distinguishes objects with the same `generateName`. */
const objectKey = ({ metadata, spec, status, ports }: any): string =>
  JSON.stringify([
    metadata.name,
    Object.entries(metadata.labels ?? {}).sort(),
    spec?.nodeName,
    spec?.affinity,
    status?.phase,
    'deletionTimestamp' in metadata,
    ports
  ])
