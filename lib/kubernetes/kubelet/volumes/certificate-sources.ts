// Produces the files for the `clusterTrustBundle` and `podCertificate` sources of one pod's projected volumes.

import { formatPem, readPem } from '../../../runtime/std/index.js'
import { resources } from '../../client/index.js'
import type { ClusterTrustBundle, Pod, PodCertificateRequest, ProjectedSource, Volume } from '../../kinds/index.js'
import { matchesLabels, selectorOf } from '../../object/index.js'
import type { SharedWatch } from '../inputs/configmap-secret-watches.js'
import type { PodHost } from '../pod-worker-dependencies.js'
import { notIssued, PodCertificate } from './pod-certificate.js'
import type { Projection } from './volume-files.js'

type BundleSource = NonNullable<ProjectedSource['clusterTrustBundle']>

const isCertificate = (source: ProjectedSource): boolean =>
  (source.clusterTrustBundle ?? source.podCertificate) !== undefined
const sourcesOf = ({ projected }: Volume): readonly ProjectedSource[] => projected?.sources ?? []

export const hasCertificates = ({ spec }: Pod): boolean =>
  spec.volumes?.some(volume => sourcesOf(volume).some(isCertificate)) === true

/** Returns a copy of the pod whose volumes contain only trust bundle and certificate sources. */
export function withOnlyCertificates(pod: Pod): Pod {
  const volumes = pod.spec.volumes?.map(volume => ({
    name: volume.name,
    projected: { sources: sourcesOf(volume).filter(isCertificate) }
  }))
  return { ...pod, spec: { ...pod.spec, volumes: volumes ?? [] } }
}

export class CertificateSources {
  readonly #certificates = new Map<string, PodCertificate>() // Keyed by volume name and source index.
  readonly #bundles: SharedWatch<ClusterTrustBundle> | undefined
  readonly #requests: SharedWatch<PodCertificateRequest> | undefined

  constructor(host: PodHost, pod: Pod, onChange: () => void) {
    const { objects, gates, facts } = host
    const { volumes = [] } = pod.spec
    const bundleSources = volumes.flatMap(sourcesOf).flatMap(source => source.clusterTrustBundle ?? [])
    if (bundleSources.length > 0 && gates.has('ClusterTrustBundleProjection')) {
      this.#bundles = objects.watchAll({ resource: resources.clusterTrustBundles }, bundle => {
        if (bundle === undefined || bundleSources.some(source => matchesSource(bundle, source))) onChange()
      })
    }
    const handleRequestUpdate = (request: PodCertificateRequest | undefined): void => {
      if (request === undefined || request.spec.podUID === pod.metadata.uid)
        for (const certificate of this.#certificates.values()) certificate.checkRequest()
    }
    for (const volume of gates.has('PodCertificateRequest') ? volumes : []) {
      for (const [index, { podCertificate: source }] of sourcesOf(volume).entries()) {
        if (source === undefined) continue
        this.#requests ??= objects.watchAll(
          { resource: resources.podCertificateRequests, fieldSelector: `spec.nodeName=${facts.name}` },
          handleRequestUpdate
        )
        const requests = this.#requests.informer.store
        this.#certificates.set(`${volume.name}/${index}`, new PodCertificate(host, { pod, source, requests, onChange }))
      }
    }
  }

  /** Whether the trust bundles have not synced yet, or a signer has not issued a certificate yet. */
  get isWaiting(): boolean {
    return (
      this.#bundles?.informer.synced === false ||
      this.#certificates.values().some(certificate => certificate.projection === notIssued)
    )
  }

  /** Returns undefined if the source is neither a trust bundle nor a certificate. */
  projectionOf(volume: Volume, index: number): Projection | undefined {
    const { clusterTrustBundle, podCertificate } = sourcesOf(volume)[index] ?? {}
    if (clusterTrustBundle !== undefined) return this.#projectTrustBundle(clusterTrustBundle)
    return (
      podCertificate &&
      (this.#certificates.get(`${volume.name}/${index}`)?.projection ?? 'feature gate PodCertificateRequest is off')
    )
  }

  release(): void {
    for (const certificate of this.#certificates.values()) certificate.stop()
    this.#bundles?.release()
    this.#requests?.release()
  }

  #projectTrustBundle(source: BundleSource): Projection {
    if (this.#bundles === undefined) return 'feature gate ClusterTrustBundleProjection is off'
    const { synced, store } = this.#bundles.informer
    if (!synced) return 'ClusterTrustBundle informer has not yet synced'
    const { name, labelSelector, optional, path } = source
    const selector = selectorOf(name === undefined ? labelSelector : {})
    const found = [...store.values()].filter(
      bundle => matchesSource(bundle, source) && matchesLabels(selector, bundle.metadata.labels)
    )
    if (found.length > 0 || optional === true) return [[path, [...new Set(found.flatMap(anchorsOf))].sort().join('')]]
    if (name === undefined) return 'combination of signerName and labelSelector matched zero ClusterTrustBundles'
    return `while getting ClusterTrustBundle: clustertrustbundle.certificates.k8s.io "${name}" not found`
  }
}

const matchesSource = ({ metadata, spec }: ClusterTrustBundle, { name, signerName }: BundleSource): boolean =>
  name === undefined ? spec.signerName === signerName : metadata.name === name

/** Each bundle is parsed only once for all pods that mount it. */
const anchorsCache = new WeakMap<ClusterTrustBundle, readonly string[]>()

function anchorsOf(bundle: ClusterTrustBundle): readonly string[] {
  return anchorsCache.getOrInsertComputed(bundle, () => readPem(bundle.spec.trustBundle ?? '').map(formatPem))
}
