// Holds the key and certificate of one `podCertificate` source. It requests the certificate from the signer and renews
// it at the time that the signer specifies.
//
// Each certificate has a new key, which only this kubelet and the pod know. A restarted kubelet requests a new
// certificate. A denied or failed request is final.

import type { KeySpec, StubCsr } from '../../../io/crypto/index.js'
import { ask, type Flow, sleep } from '../../../runtime/actor/index.js'
import { formatPem, readPem } from '../../../runtime/std/index.js'
import { BackOff, type Lister, resources } from '../../client/index.js'
import type { Pod, PodCertificateRequest, ProjectedSource } from '../../kinds/index.js'
import { field, objectKey, parseTime } from '../../object/index.js'
import { eventReferenceOf, type PodHost } from '../pod-worker-dependencies.js'
import type { Projection } from './volume-files.js'

// The next four intervals match upstream and are in cluster time.
const pollMs = 60_000
// A request that was deleted is created again once this much time has passed since its creation.
const abandonAfterMs = 600_000
const overdueAfterMs = 600_000
const jitterMsMax = 300_000

const keyTimeoutMs = 60_000
const retryLimits = { baseMs: 50, maxMs: 15_000 }
export const notIssued = 'credential bundle is not issued yet'

interface PodCertificateOptions {
  readonly pod: Pod
  readonly source: NonNullable<ProjectedSource['podCertificate']>
  readonly requests: Lister<PodCertificateRequest>
  onChange(): void
}

export class PodCertificate {
  projection: Projection = notIssued
  readonly #host: PodHost
  readonly #options: PodCertificateOptions
  /** The key is reused until the request has been created, because generating an RSA key takes a second. */
  #stub: StubCsr | undefined
  #pending: { readonly key: string; readonly keyPem: string; readonly abandonAtMs: number } | undefined
  #refreshAtMs = Number.NEGATIVE_INFINITY
  #warnings: readonly (readonly [atMs: number, reason: string, message: string])[] = []
  #isStopped = false

  constructor(host: PodHost, options: PodCertificateOptions) {
    this.#host = host
    this.#options = options
    host.ctx.run(this.#refreshLoop())
  }

  stop(): void {
    this.#isStopped = true
  }

  /** Processes the signer's response to the pending request, if there is one. */
  checkRequest(): void {
    if (this.#pending === undefined || this.#isStopped) return
    const { key, keyPem, abandonAtMs } = this.#pending
    const request = this.#options.requests.get(key)
    if (request === undefined && this.#host.ctx.clusterMs > abandonAtMs) this.#pending = undefined
    const { status = {} } = request ?? {}
    const { type, reason = '', message = '' } = status.conditions?.[0] ?? {}
    if (type === undefined) return
    this.#pending = undefined
    if (type === 'Issued') this.#install(keyPem, status)
    else {
      const details = [`reason=${field.quote(reason)}`, `message=${field.quote(message)}`]
      this.projection = `PodCertificateRequest was permanently ${type.toLowerCase()}: ${details.join(' ')}`
      this.#warn(
        type,
        `PodCertificateRequest ${key} ${type === 'Denied' ? 'was denied' : 'failed'}, ${details.join(', ')}`
      )
      this.stop()
    }
    this.#options.onChange()
  }

  #install(
    keyPem: string,
    { certificateChain = '', beginRefreshAt = '', notAfter = '' }: NonNullable<PodCertificateRequest['status']>
  ): void {
    const { credentialBundlePath = '', keyPath = '', certificateChainPath = '' } = this.#options.source
    const chain = readPem(certificateChain).map(formatPem).join('')
    const files = new Map<string, string>()
      .set(credentialBundlePath, keyPem + chain)
      .set(keyPath, keyPem)
      .set(certificateChainPath, chain)
    this.projection = [...files].filter(([path]) => path !== '')
    this.#refreshAtMs = this.#jittered(parseTime(beginRefreshAt) ?? 0)
    this.#warnings = [
      [this.#refreshAtMs + overdueAfterMs, 'CertificateOverdueForRefresh', 'PodCertificate refresh overdue'],
      [parseTime(notAfter) ?? 0, 'CertificateExpired', 'PodCertificate expired']
    ]
  }

  *#refreshLoop(): Flow<void> {
    const { ctx } = this.#host
    const backOff = new BackOff(retryLimits, ctx.random)
    for (; !this.#isStopped; this.checkRequest()) {
      const nowMs = ctx.clusterMs
      for (const [atMs, reason, message] of this.#warnings) if (atMs < nowMs) this.#warn(reason, message)
      this.#warnings = this.#warnings.filter(([atMs]) => atMs >= nowMs)
      if (this.#pending !== undefined || nowMs < this.#refreshAtMs) {
        backOff.reset()
        yield* sleep('cluster', pollMs)
        continue
      }
      const error = yield* this.#request()
      if (typeof this.projection === 'string')
        this.projection = error === undefined ? notIssued : `${notIssued}: ${error}`
      if (error === undefined) continue
      ctx.log('no certificate request', { pod: objectKey(this.#options.pod.metadata), message: error })
      yield* sleep('monotonic', backOff.nextMs())
    }
  }

  /** Creates a PodCertificateRequest. Returns an error message if that fails. */
  *#request(): Flow<string | undefined> {
    const { ctx, client, facts, crypto, nodeCache } = this.#host
    const { pod, source } = this.#options
    const { namespace = '', name = '', uid = '' } = pod.metadata
    const { serviceAccountName = 'default' } = pod.spec
    if (this.#stub === undefined) {
      const generated = yield* ask(crypto(), keyTimeoutMs, 'stubRequest', parseKeyType(source.keyType))
      if (!generated.ok) return `while generating keypair: ${generated.error.detail}`
      this.#stub = generated.value
    }
    const account = yield* client.get(resources.serviceAccounts, { namespace, name: serviceAccountName })
    if (!account.ok) return `while fetching service account: ${account.error.message}`
    const node = nodeCache.store.get(facts.name)
    if (node === undefined) return `while getting node object from local cache: node "${facts.name}" not found`
    if (this.#isStopped) return undefined
    const abandonAtMs = this.#jittered(ctx.clusterMs + abandonAfterMs)
    const created = yield* client.create(resources.podCertificateRequests, {
      metadata: { namespace, generateName: 'req-', ownerReferences: [{ apiVersion: 'v1', kind: 'Pod', name, uid }] },
      spec: {
        signerName: source.signerName,
        podName: name,
        podUID: uid,
        serviceAccountName,
        serviceAccountUID: account.value.metadata.uid,
        nodeName: facts.name,
        nodeUID: node.metadata.uid,
        maxExpirationSeconds: source.maxExpirationSeconds,
        stubPKCS10Request: this.#stub.request,
        unverifiedUserAnnotations: source.userAnnotations
      }
    })
    if (!created.ok) return created.error.message
    this.#pending = { key: objectKey(created.value.metadata), keyPem: this.#stub.keyPem, abandonAtMs }
    this.#stub = undefined
    return undefined
  }

  #jittered(atMs: number): number {
    return atMs + this.#host.ctx.random() * jitterMsMax
  }

  #warn(reason: string, message: string): void {
    this.#host.recorder.event(eventReferenceOf(this.#options), 'Warning', reason, message)
  }
}

/** Parses a key type such as `RSA3072`, `ECDSAP256` or `ED25519`. */
function parseKeyType(type = ''): KeySpec {
  const [, algorithm = 'Ed25519', bits = 0] = /^(RSA|ECDSA)P?(\d+)$/.exec(type) ?? []
  return { algorithm: algorithm as KeySpec['algorithm'], sizeBits: Number(bits) }
}
