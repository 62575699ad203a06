// Supports real nodes that join the cluster from other machines. It approves or denies the kubelets' serving
// certificate requests, and taints kabuki's own nodes once a real node is expected.
//
// This runs in the API server so that it also works with upstream's controller manager, which does neither task. Every
// apiserver runs it, which is safe because each write includes the resource version that it was based on.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import {
  type CertificateSigningRequest,
  certificateSigningRequestKind,
  configMapKind,
  type Endpoints,
  endpointsKind,
  type Kind,
  type Node,
  nodeKind,
  type Service,
  type ServiceCIDR,
  serviceCIDRKind,
  serviceKind
} from '../../kinds/index.js'
import { isKabukiNodeName, standInSettings, standInSettingsMap } from '../../names/index.js'
import { clusterPodRange } from '../../network/index.js'
import { formatTime } from '../../object/index.js'
import type { LoopbackClient } from '../context/loopback.js'
import { cachedEntry, entriesOf, memoizePerEntry } from '../storage/cache-lookup.js'
import type { CacheReader } from '../storage/storage-dependencies.js'
import {
  type ClaimedAddresses,
  type CsrVerdict,
  isPendingServingCsr,
  reviewServingCsr
} from './serving-csr-approval.js'
import { isStandInTaintEnabled, needsStandInTaint, withStandInTaint } from './taint-simulated-nodes.js'

const csrPath = '/apis/certificates.k8s.io/v1/certificatesigningrequests'
/** The annotation that explains why a CSR was left for manual approval. */
const notApprovedAnnotation = 'kabuki.dev/not-approved'
/** The pause between two passes over all nodes. Thousands of nodes may be changing constantly. */
const syncIntervalMs = 200

const nodeInfoOf = memoizePerEntry(entry => {
  const node = entry.object() as Node
  const isReal = !isKabukiNodeName(node.metadata.name ?? '') && (node.status?.nodeInfo?.kubeletVersion ?? '') !== ''
  return { isReal, needsTaint: needsStandInTaint(node) }
})

export class RealNodeReconciler {
  readonly #reader: CacheReader
  readonly #send: LoopbackClient
  readonly #address: string
  #isBusy = false
  #isStale = false

  /** `send` must send patches as merge patches. `address` is the address at which other machines reach this server. */
  constructor(reader: CacheReader, send: LoopbackClient, address: string) {
    this.#reader = reader
    this.#send = send
    this.#address = address
  }

  start(): void {
    for (const kind of [nodeKind, configMapKind, certificateSigningRequestKind])
      this.#reader.cache.subscribe(kind as unknown as Kind, () => this.#handleChange())
    this.#handleChange()
  }

  #handleChange(): void {
    this.#isStale = true
    if (!this.#isBusy) this.#reader.ctx.run(this.#reconcileLoop())
  }

  *#reconcileLoop(): Flow<void> {
    this.#isBusy = true
    try {
      while (this.#isStale) {
        this.#isStale = false
        yield* this.#reviewCsrs()
        yield* this.#taintStandInNodes()
        yield* sleep('monotonic', syncIntervalMs)
      }
    } finally {
      this.#isBusy = false
    }
  }

  /**
   * Schedules a retry after a store failure. A conflict needs no retry, because the conflicting change triggers another
   * pass.
   */
  *#write(...request: Parameters<LoopbackClient>): Flow<void> {
    if ((yield* this.#send(...request)) >= 500) this.#isStale = true
  }

  *#taintStandInNodes(): Flow<void> {
    const nodes = entriesOf(this.#reader, nodeKind)
    const isTaintEnabled = isStandInTaintEnabled(this.#reader)
    if (isTaintEnabled === undefined && nodes.some(entry => nodeInfoOf(entry).isReal))
      yield* this.#write('POST', `/api/v1/namespaces/${standInSettings.namespace}/configmaps`, standInSettingsMap)
    for (const entry of isTaintEnabled === true ? nodes.filter(nodeEntry => nodeInfoOf(nodeEntry).needsTaint) : []) {
      const node = entry.object() as Node
      const { name, resourceVersion } = node.metadata
      const { annotations, taints } = withStandInTaint(node)
      yield* this.#write('PATCH', `/api/v1/nodes/${name}`, {
        metadata: { resourceVersion, annotations },
        spec: { taints }
      })
    }
  }

  *#reviewCsrs(): Flow<void> {
    const pending = this.#list<CertificateSigningRequest>(certificateSigningRequestKind).filter(isPendingServingCsr)
    if (pending.length === 0) return
    const claimed = this.#claimedAddresses()
    for (const request of pending) yield* this.#applyVerdict(request, reviewServingCsr(request, claimed))
  }

  *#applyVerdict(
    { metadata: { name, resourceVersion, annotations } }: CertificateSigningRequest,
    verdict: CsrVerdict
  ): Flow<void> {
    const path = `${csrPath}/${name}`
    if (verdict.is === 'wait') {
      if (annotations?.[notApprovedAnnotation] === verdict.why) return
      return yield* this.#write('PATCH', path, {
        metadata: { resourceVersion, annotations: { [notApprovedAnnotation]: verdict.why } }
      })
    }
    const decision =
      verdict.is === 'approve'
        ? {
            type: 'Approved',
            reason: 'AutoApproved',
            message: "It is a node's own request, for its own name and addresses."
          }
        : { type: 'Denied', reason: 'NotItsOwn', message: verdict.why }
    const condition = { ...decision, status: 'True', lastUpdateTime: formatTime(this.#reader.ctx.clusterMs) }
    yield* this.#write('PATCH', `${path}/approval`, {
      metadata: { resourceVersion },
      status: { conditions: [condition] }
    })
  }

  #claimedAddresses(): ClaimedAddresses {
    const api = cachedEntry(this.#reader, endpointsKind, 'kubernetes', 'default')?.object() as Endpoints | undefined
    return {
      nodes: this.#list<Node>(nodeKind),
      services: this.#list<Service>(serviceKind),
      apiAddresses: [
        this.#address,
        ...(api?.subsets ?? []).flatMap(({ addresses = [] }) => addresses.map(({ ip }) => ip))
      ],
      ranges: [clusterPodRange, ...this.#list<ServiceCIDR>(serviceCIDRKind).flatMap(({ spec }) => spec.cidrs ?? [])]
    }
  }

  #list<T>(kind: Kind): readonly T[] {
    return entriesOf(this.#reader, kind).map(entry => entry.object() as T)
  }
}
