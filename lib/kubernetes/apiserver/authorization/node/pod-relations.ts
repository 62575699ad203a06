// Indexes the Secrets, ConfigMaps, claims and service accounts that each node's pods reference, which determines what
// its kubelet may read (upstream's plugin/pkg/auth/authorizer/node/graph.go).
//
// The index is updated lazily from the watch cache, only when a kubelet's request needs it.

import {
  type Kind,
  type PersistentVolume,
  type Pod,
  persistentVolumeKind,
  podCertificateRequestKind,
  podKind
} from '../../../kinds/index.js'
import type { CacheEntry } from '../../storage/watch-cache/entry.js'
import type { Cacher, WatchCache } from '../../storage/watch-cache/watch-cache.js'

export type RelatedResource = 'secrets' | 'configmaps' | 'serviceaccounts' | 'claims'

export class PodRelations {
  readonly #cache: WatchCache
  /** The references, such as `secrets NAMESPACE/NAME`, by node and then by pod key. */
  readonly #nodes = new Map<string, Map<string, ReadonlySet<string>>>()
  readonly #nodeByPod = new Map<string, string>()
  #syncedRevision: number | undefined

  constructor(cache: WatchCache) {
    this.#cache = cache
  }

  /** Whether a pod on the node references the object. */
  isReferenced(node: string, kind: RelatedResource, namespace: string, name: string): boolean {
    this.#catchUp()
    return (
      this.#hasReference(node, `${kind} ${namespace}/${name}`) ||
      (kind === 'secrets' && this.#isVolumeSecret(node, namespace, name))
    )
  }

  #hasReference(node: string, reference: string): boolean {
    for (const names of this.#nodes.get(node)?.values() ?? []) if (names.has(reference)) return true
    return false
  }

  /** Whether a CSI driver needs the Secret for a volume that a pod on the node claims. */
  #isVolumeSecret(node: string, namespace: string, name: string): boolean {
    const cacher = this.#cache.cacherOf(persistentVolumeKind) as Cacher | undefined
    let isFound = false
    cacher?.visit(cacher.prefix, '', entry => {
      const { csi, claimRef } = (entry.object() as PersistentVolume).spec
      const refs = csi === undefined ? [] : [csi.nodePublishSecretRef, csi.nodeStageSecretRef, csi.nodeExpandSecretRef]
      isFound =
        refs.some(ref => ref?.name === name && ref.namespace === namespace) &&
        this.#hasReference(node, `claims ${claimRef?.namespace}/${claimRef?.name}`)
      return !isFound
    })
    return isFound
  }

  /** A kubelet reads a pod before each write of its status, so this must not parse pods for the index. */
  hostsPod(node: string, namespace: string, name: string): boolean {
    return this.#nodeOf(podKind, namespace, name) === node
  }

  /** Whether the PodCertificateRequest belongs to a pod on the node. */
  ownsCertificateRequest(node: string, namespace: string, name: string): boolean {
    return this.#nodeOf(podCertificateRequestKind, namespace, name) === node
  }

  #nodeOf(kind: Kind, namespace: string, name: string): string | undefined {
    const cacher = this.#cache.cacherOf(kind) as Cacher | undefined
    return cacher?.get(`${cacher.prefix}${namespace}/${name}`)?.field('spec.nodeName')
  }

  #catchUp(): void {
    const cacher = this.#cache.cacherOf(podKind) as Cacher | undefined
    if (cacher === undefined || cacher.lastRevision === this.#syncedRevision) return
    const events = this.#syncedRevision === undefined ? undefined : cacher.eventsSince(this.#syncedRevision)
    if (events === undefined) {
      this.#nodes.clear()
      this.#nodeByPod.clear()
      cacher.visit(cacher.prefix, '', entry => {
        this.#indexPod(entry)
        return true
      })
    } else for (const { type, entry } of events) type === 'DELETED' ? this.#remove(entry.key) : this.#indexPod(entry)
    this.#syncedRevision = cacher.lastRevision
  }

  #indexPod(entry: CacheEntry): void {
    const node = entry.field('spec.nodeName')
    const { key } = entry
    if (this.#nodeByPod.has(key) && this.#nodeByPod.get(key) !== node) this.#remove(key)
    if (node === '') return
    const references = referencesOfPod(entry.object() as Pod)
    this.#nodes.getOrInsertComputed(node, () => new Map()).set(key, references)
    this.#nodeByPod.set(key, node)
  }

  #remove(key: string): void {
    const node = this.#nodeByPod.get(key)
    const pods = node === undefined ? undefined : this.#nodes.get(node)
    pods?.delete(key)
    if (pods?.size === 0) this.#nodes.delete(node as string)
    this.#nodeByPod.delete(key)
  }
}

/** The fields, at any depth of a pod spec, whose `name` references a Secret or a ConfigMap. */
const referenceFields: Readonly<Record<string, RelatedResource>> = {
  secretRef: 'secrets',
  secretKeyRef: 'secrets',
  nodePublishSecretRef: 'secrets',
  secret: 'secrets', // This field occurs in projected volumes.
  imagePullSecrets: 'secrets',
  configMapRef: 'configmaps',
  configMapKeyRef: 'configmaps',
  configMap: 'configmaps'
}

export function referencesOfPod({ metadata: { namespace = '', name: podName = '' }, spec }: Pod): ReadonlySet<string> {
  const names = new Set<string>([`serviceaccounts ${namespace}/${spec.serviceAccountName ?? ''}`])
  for (const { name, ephemeral, persistentVolumeClaim } of spec.volumes ?? []) {
    const claim = persistentVolumeClaim?.claimName ?? (ephemeral === undefined ? undefined : `${podName}-${name}`)
    if (claim !== undefined) names.add(`claims ${namespace}/${claim}`)
  }
  const visit = (value: unknown, kind: RelatedResource | undefined): void => {
    if (Array.isArray(value)) for (const item of value) visit(item, kind)
    else if (typeof value === 'object' && value !== null) {
      for (const [field, inner] of Object.entries(value)) {
        if (typeof inner !== 'string')
          visit(inner, Object.hasOwn(referenceFields, field) ? referenceFields[field] : undefined)
        else if (field === 'secretName') names.add(`secrets ${namespace}/${inner}`)
        else if (field === 'name' && kind !== undefined) names.add(`${kind} ${namespace}/${inner}`)
      }
    }
  }
  visit(spec, undefined)
  return names
}
