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
import { isOwnNodeName, standInSettings, standInSettingsMap } from '../../names/index.js'
import { clusterPodRange } from '../../network/index.js'
import { formatTime } from '../../object/index.js'
import type { Send } from '../context/loopback.js'
import { cachedEntry, entriesOf, oncePerEntry } from '../storage/lookup.js'
import type { CacheReader } from '../storage/storage.js'
import { type Claimed, isOpenServingRequest, judgeServingRequest, type Verdict } from './serving-request.js'
import { isTainting, needsTaint, tainted } from './stand-in-taint.js'

const requestsPath = '/apis/certificates.k8s.io/v1/certificatesigningrequests'
/** The annotation that explains why a CSR was left for manual approval. */
const waitsAnnotation = 'kabuki.dev/not-approved'
/** The pause between two passes over all nodes. Thousands of nodes may be changing constantly. */
const restMs = 200

const factsOf = oncePerEntry(entry => {
  const node = entry.object() as Node
  const isReal = !isOwnNodeName(node.metadata.name ?? '') && (node.status?.nodeInfo?.kubeletVersion ?? '') !== ''
  return { isReal, needsTaint: needsTaint(node) }
})

export class RealNodes {
  readonly #reader: CacheReader
  readonly #send: Send
  readonly #address: string
  #isBusy = false
  #isStale = false

  /** `send` must send patches as merge patches. `address` is the address at which other machines reach this server. */
  constructor(reader: CacheReader, send: Send, address: string) {
    this.#reader = reader
    this.#send = send
    this.#address = address
  }

  start(): void {
    for (const kind of [nodeKind, configMapKind, certificateSigningRequestKind])
      this.#reader.cache.follow(kind as unknown as Kind, () => this.#changed())
    this.#changed()
  }

  #changed(): void {
    this.#isStale = true
    if (!this.#isBusy) this.#reader.ctx.run(this.#follow())
  }

  *#follow(): Flow<void> {
    this.#isBusy = true
    try {
      while (this.#isStale) {
        this.#isStale = false
        yield* this.#judgeRequests()
        yield* this.#taint()
        yield* sleep('real', restMs)
      }
    } finally {
      this.#isBusy = false
    }
  }

  /** Schedules a retry after a store failure. A conflict needs no retry, because the conflicting change triggers another pass. */
  *#write(...request: Parameters<Send>): Flow<void> {
    if ((yield* this.#send(...request)) >= 500) this.#isStale = true
  }

  *#taint(): Flow<void> {
    const nodes = entriesOf(this.#reader, nodeKind)
    const isWanted = isTainting(this.#reader)
    if (isWanted === undefined && nodes.some(entry => factsOf(entry).isReal))
      yield* this.#write('POST', `/api/v1/namespaces/${standInSettings.namespace}/configmaps`, standInSettingsMap)
    for (const entry of isWanted === true ? nodes.filter(one => factsOf(one).needsTaint) : []) {
      const node = entry.object() as Node
      const { name, resourceVersion } = node.metadata
      const { annotations, taints } = tainted(node)
      yield* this.#write('PATCH', `/api/v1/nodes/${name}`, { metadata: { resourceVersion, annotations }, spec: { taints } })
    }
  }

  *#judgeRequests(): Flow<void> {
    const open = this.#all<CertificateSigningRequest>(certificateSigningRequestKind).filter(isOpenServingRequest)
    if (open.length === 0) return
    const claimed = this.#claimed()
    for (const request of open) yield* this.#answer(request, judgeServingRequest(request, claimed))
  }

  *#answer({ metadata: { name, resourceVersion, annotations } }: CertificateSigningRequest, verdict: Verdict): Flow<void> {
    const path = `${requestsPath}/${name}`
    if (verdict.is === 'wait') {
      if (annotations?.[waitsAnnotation] === verdict.why) return
      return yield* this.#write('PATCH', path, { metadata: { resourceVersion, annotations: { [waitsAnnotation]: verdict.why } } })
    }
    const said =
      verdict.is === 'approve'
        ? { type: 'Approved', reason: 'AutoApproved', message: "It is a node's own request, for its own name and addresses." }
        : { type: 'Denied', reason: 'NotItsOwn', message: verdict.why }
    const condition = { ...said, status: 'True', lastUpdateTime: formatTime(this.#reader.ctx.clusterMs) }
    yield* this.#write('PATCH', `${path}/approval`, { metadata: { resourceVersion }, status: { conditions: [condition] } })
  }

  #claimed(): Claimed {
    const api = cachedEntry(this.#reader, endpointsKind, 'kubernetes', 'default')?.object() as Endpoints | undefined
    return {
      nodes: this.#all<Node>(nodeKind),
      services: this.#all<Service>(serviceKind),
      apiAddresses: [this.#address, ...(api?.subsets ?? []).flatMap(({ addresses = [] }) => addresses.map(({ ip }) => ip))],
      ranges: [clusterPodRange, ...this.#all<ServiceCIDR>(serviceCIDRKind).flatMap(({ spec }) => spec.cidrs ?? [])]
    }
  }

  #all<T>(kind: Kind): readonly T[] {
    return entriesOf(this.#reader, kind).map(entry => entry.object() as T)
  }
}
