// Indexes the Secrets, ConfigMaps, claims and service accounts that each node's pods reference, which determines what
// its kubelet may read (upstream's plugin/pkg/auth/authorizer/node/graph.go).
//
// The index is updated lazily from the watch cache, only when a kubelet's request needs it.

import { type PersistentVolume, type Pod, persistentVolumeKind, podCertificateRequestKind, podKind } from '../../../kinds/index.js'
import { prefixOf } from '../../resources/catalogue.js'
import type { Entry } from '../../storage/watch-cache/entry.js'
import type { Cacher, WatchCache } from '../../storage/watch-cache/watch-cache.js'

export type Related = 'secrets' | 'configmaps' | 'serviceaccounts' | 'claims'

export class PodRelations {
  readonly #cache: WatchCache
  /** The references, such as `secrets NAMESPACE/NAME`, by node and then by pod key. */
  readonly #nodes = new Map<string, Map<string, ReadonlySet<string>>>()
  readonly #placed = new Map<string, string>()
  #known: number | undefined

  constructor(cache: WatchCache) {
    this.#cache = cache
  }

  /** Whether a pod on the node references the object. */
  relates(node: string, kind: Related, namespace: string, name: string): boolean {
    this.#catchUp()
    return this.#names(node, `${kind} ${namespace}/${name}`) || (kind === 'secrets' && this.#unlocks(node, namespace, name))
  }

  #names(node: string, wanted: string): boolean {
    for (const names of this.#nodes.get(node)?.values() ?? []) if (names.has(wanted)) return true
    return false
  }

  /** Whether a CSI driver needs the Secret for a volume that a pod on the node claims. */
  #unlocks(node: string, namespace: string, name: string): boolean {
    const cacher = this.#cache.cacherOf(persistentVolumeKind) as Cacher | undefined
    let isFound = false
    cacher?.visit(cacher.prefix, '', entry => {
      const { csi, claimRef } = (entry.object() as PersistentVolume).spec
      const refs = csi === undefined ? [] : [csi.nodePublishSecretRef, csi.nodeStageSecretRef, csi.nodeExpandSecretRef]
      isFound =
        refs.some(ref => ref?.name === name && ref.namespace === namespace) &&
        this.#names(node, `claims ${claimRef?.namespace}/${claimRef?.name}`)
      return !isFound
    })
    return isFound
  }

  hosts(node: string, namespace: string, name: string): boolean {
    this.#catchUp()
    return this.#placed.get(`${prefixOf(podKind)}${namespace}/${name}`) === node
  }

  /** Whether the PodCertificateRequest belongs to a pod on the node. */
  requests(node: string, namespace: string, name: string): boolean {
    const cacher = this.#cache.cacherOf(podCertificateRequestKind) as Cacher | undefined
    return cacher?.get(`${cacher.prefix}${namespace}/${name}`)?.field('spec.nodeName') === node
  }

  #catchUp(): void {
    const cacher = this.#cache.cacherOf(podKind) as Cacher | undefined
    if (cacher === undefined || cacher.lastRevision === this.#known) return
    const events = this.#known === undefined ? undefined : cacher.eventsSince(this.#known)
    if (events === undefined) {
      this.#nodes.clear()
      this.#placed.clear()
      cacher.visit(cacher.prefix, '', entry => {
        this.#place(entry)
        return true
      })
    } else for (const { type, entry } of events) type === 'DELETED' ? this.#remove(entry.key) : this.#place(entry)
    this.#known = cacher.lastRevision
  }

  #place(entry: Entry): void {
    const node = entry.field('spec.nodeName')
    const { key } = entry
    if (this.#placed.has(key) && this.#placed.get(key) !== node) this.#remove(key)
    if (node === '') return
    const pods = this.#nodes.get(node) ?? new Map<string, ReadonlySet<string>>()
    this.#nodes.set(node, pods.set(key, namesIn(entry.object() as Pod)))
    this.#placed.set(key, node)
  }

  #remove(key: string): void {
    const node = this.#placed.get(key)
    const pods = node === undefined ? undefined : this.#nodes.get(node)
    pods?.delete(key)
    if (pods?.size === 0) this.#nodes.delete(node as string)
    this.#placed.delete(key)
  }
}

/** The fields, at any depth of a pod spec, whose `name` references a Secret or a ConfigMap. */
const naming: Readonly<Record<string, Related>> = {
  secretRef: 'secrets',
  secretKeyRef: 'secrets',
  nodePublishSecretRef: 'secrets',
  secret: 'secrets', // This field occurs in projected volumes.
  imagePullSecrets: 'secrets',
  configMapRef: 'configmaps',
  configMapKeyRef: 'configmaps',
  configMap: 'configmaps'
}

export function namesIn({ metadata: { namespace = '', name: own = '' }, spec }: Pod): ReadonlySet<string> {
  const names = new Set<string>([`serviceaccounts ${namespace}/${spec.serviceAccountName ?? ''}`])
  for (const { name, ephemeral, persistentVolumeClaim } of spec.volumes ?? []) {
    const claim = persistentVolumeClaim?.claimName ?? (ephemeral === undefined ? undefined : `${own}-${name}`)
    if (claim !== undefined) names.add(`claims ${namespace}/${claim}`)
  }
  const visit = (value: unknown, kind: Related | undefined): void => {
    if (Array.isArray(value)) for (const one of value) visit(one, kind)
    else if (typeof value === 'object' && value !== null) {
      for (const [field, inner] of Object.entries(value)) {
        if (typeof inner !== 'string') visit(inner, Object.hasOwn(naming, field) ? naming[field] : undefined)
        else if (field === 'secretName') names.add(`secrets ${namespace}/${inner}`)
        else if (field === 'name' && kind !== undefined) names.add(`${kind} ${namespace}/${inner}`)
      }
    }
  }
  visit(spec, undefined)
  return names
}
