// The stand-in for cert-manager's controller. It sets the readiness of issuers and writes the Secrets of Certificates.
// The decisions are made in `certificates.ts` and `issuers.ts`.
//
// Several replicas can run safely, because each applies a whole Secret at once and updates a status only for the
// version that it has read.

import type { CertificateFacts, IssuedCertificate } from '../../../io/crypto/index.js'
import { deepEqual } from '../../../kubernetes/object/index.js'
import type { Flow } from '../../../runtime/actor/index.js'
import { askApi, faultOf } from '../own-account.js'
import { type OwnMeta, OwnObjects, pathOf } from '../own-objects.js'
import type { Process } from '../program.js'
import {
  type Certificate,
  type Finding,
  fieldsNotPlayed,
  has,
  type Kept,
  orderOf,
  ownerOf,
  reasonToIssue,
  secretOf,
  statusOf,
  type TlsSecret,
  withCondition
} from './certificates.js'
import { certificatesFor, type Ingress, isOwnedBy } from './ingresses.js'
import { type Issuer, issuerLists, issuerOf, type Readiness, readinessOf } from './issuers.js'

export const certificates = '/apis/cert-manager.io/v1/certificates'
const ingresses = '/apis/networking.k8s.io/v1/ingresses'
const requests = '/apis/cert-manager.io/v1/certificaterequests'
export const secrets = '/api/v1/secrets'
const manager = 'cert-manager-certificates-issuing'

type Authority = Readiness & { readonly pair?: { readonly certPem: string; readonly keyPem: string; readonly caPem: string } }

export class CertificateController {
  readonly #process: Process
  readonly #objects: OwnObjects
  readonly #resourceNamespace: string

  /** `resourceNamespace` is the namespace that holds the Secrets of ClusterIssuers. */
  constructor(process: Process, resourceNamespace: string) {
    this.#process = process
    this.#objects = new OwnObjects(process)
    this.#resourceNamespace = resourceNamespace
  }

  start(): void {
    this.#objects.follow([...Object.values(issuerLists), certificates, requests, ingresses, secrets], () => this.#settle())
  }

  *#settle(): Flow<boolean> {
    let isWell = true
    const each = function* (metas: readonly OwnMeta[], settle: (meta: OwnMeta) => Flow<boolean>): Flow<void> {
      for (const meta of metas) if (meta.deletionTimestamp === undefined && !(yield* settle(meta))) isWell = false
    }
    for (const list of Object.values(issuerLists)) yield* each(this.#objects.all(list), meta => this.#settleIssuer(list, meta))
    yield* each(this.#objects.all(ingresses), meta => this.#settleIngress(meta))
    yield* each(this.#objects.all(certificates), meta => this.#settleCertificate(meta))
    yield* each(this.#objects.all(requests), meta => this.#settleRequest(meta))
    return isWell
  }

  /** Ensures that an Ingress owns exactly the Certificates that it requests. Certificates that it does not own are left alone. */
  *#settleIngress(meta: OwnMeta): Flow<boolean> {
    const ingress = yield* this.#objects.read<Ingress>(ingresses, meta)
    const wanted = ingress && certificatesFor(ingress)
    if (wanted === undefined) return true
    const there = this.#objects.all(certificates).filter(({ namespace }) => namespace === meta.namespace)
    for (const { name } of there.filter(known => isOwnedBy(known, meta) && !wanted.some(({ metadata }) => metadata.name === known.name)))
      yield* askApi(
        this.#process,
        'DELETE',
        pathOf(certificates, { name, ...(meta.namespace !== undefined && { namespace: meta.namespace }) })
      )
    for (const certificate of wanted) {
      const known = yield* this.#objects.read<Certificate>(certificates, certificate.metadata)
      if (known !== undefined && (!isOwnedBy(known.metadata, meta) || deepEqual(known.spec, certificate.spec))) continue
      const path = pathOf(certificates, certificate.metadata)
      const written =
        known === undefined
          ? yield* askApi(this.#process, 'POST', path.slice(0, path.lastIndexOf('/')), certificate)
          : yield* askApi(this.#process, 'PUT', path, { ...known, spec: certificate.spec })
      if (written === undefined || (written.status >= 300 && written.status !== 409))
        return this.#failed(`certificate ${certificate.metadata.name}`, faultOf(written))
      if (written.status < 300) this.#objects.note(certificates, written.body as Certificate)
    }
    return true
  }

  /** Marks a CertificateRequest as not simulated. The stand-in never creates one itself, so it must come from another client. */
  *#settleRequest(meta: OwnMeta): Flow<boolean> {
    const request = yield* this.#objects.read<Pick<Issuer, 'metadata' | 'status'>>(requests, meta)
    if (request === undefined || request.status?.conditions !== undefined) return true
    const finding = { reason: 'NotSimulated', message: "kabuki's cert-manager issues Certificates but does not handle CertificateRequests" }
    const conditions = withCondition([], 'Ready', false, finding, undefined, this.#process.nowMs)
    return yield* this.#tell(requests, request, { conditions })
  }

  *#settleIssuer(list: string, meta: OwnMeta): Flow<boolean> {
    const issuer = yield* this.#objects.read<Issuer>(list, meta)
    if (issuer === undefined) return true
    const { isReady, reason, message } = yield* this.#authorityOf(issuer)
    const { conditions } = issuer.status ?? {}
    const now = withCondition(conditions, 'Ready', isReady, { reason, message }, meta.generation, this.#process.nowMs)
    return yield* this.#tell(list, issuer, { ...issuer.status, conditions: now })
  }

  *#authorityOf({ metadata, spec }: Issuer): Flow<Authority> {
    if (spec.ca === undefined) return readinessOf({ spec }, undefined, undefined)
    const { secret, facts } = yield* this.#kept({ namespace: metadata.namespace ?? this.#resourceNamespace, name: spec.ca.secretName })
    const readiness = readinessOf({ spec }, secret, facts)
    return secret === undefined || !readiness.isReady ? readiness : { ...readiness, pair: pemsOf(secret) }
  }

  *#settleCertificate(meta: OwnMeta): Flow<boolean> {
    const certificate = yield* this.#objects.read<Certificate>(certificates, meta)
    if (certificate === undefined) return true
    const kept = yield* this.#kept({ namespace: meta.namespace ?? '', name: certificate.spec.secretName }, certificate)
    const reason = fieldsNotPlayed(certificate.spec) ?? reasonToIssue(certificate, kept, this.#process.nowMs)
    const issued = reason === undefined ? pemsOf(kept.secret as TlsSecret) : yield* this.#issue(certificate, kept, reason)
    if ('reason' in issued) return yield* this.#tellStatus(certificate, kept, issued, false)
    const wanted = secretOf(certificate, issued, kept.secret?.type)
    if (kept.secret === undefined || !has(kept.secret, wanted)) {
      const path = `${pathOf(secrets, { namespace: meta.namespace ?? '', name: wanted.metadata.name })}?fieldManager=${manager}&force=true`
      const applied = yield* askApi(this.#process, 'PATCH', path, wanted, { 'content-type': 'application/apply-patch+yaml' })
      if (applied === undefined || applied.status >= 300) return this.#failed(`secret ${wanted.metadata.name}`, faultOf(applied))
      this.#objects.note(secrets, applied.body as TlsSecret)
    }
    if (reason !== undefined) this.#process.out(`issued certificate ${meta.namespace}/${meta.name}: ${reason.message}`)
    const facts = reason === undefined ? kept.facts : yield* this.#process.examine(issued)
    return yield* this.#tellStatus(certificate, { ...kept, facts }, undefined, reason !== undefined)
  }

  /** Issues a certificate, or returns the reason why that is not possible yet. */
  *#issue(certificate: Certificate, { secret }: Kept, reason: Finding): Flow<IssuedCertificate | Finding> {
    const { metadata, spec } = certificate
    const owner = secret && ownerOf(secret)
    const others = this.#objects.all(certificates).filter(({ namespace, name }) => namespace === metadata.namespace && name === owner)
    if (reason.reason === 'NotSimulated' || (owner !== metadata.name && others.length > 0)) return reason
    const waits = (why: string): Finding => ({ ...reason, message: `${reason.message}: ${why}` })
    const from = issuerOf(spec.issuerRef, metadata.namespace)
    const issuer = from && (yield* this.#objects.read<Issuer>(from.list, from.meta))
    if (issuer === undefined)
      return waits(from === undefined ? `kabuki does not simulate issuers of ${spec.issuerRef.group}` : 'its issuer does not exist')
    const { isReady, message, pair } = yield* this.#authorityOf(issuer)
    if (!isReady) return waits(`its issuer is not ready: ${message}`)
    const order = orderOf(certificate, this.#process.nowMs, secret && pemsOf(secret).keyPem)
    const issued = yield* this.#process.issue({ ...order, ...(pair !== undefined && { authority: pair }) })
    return typeof issued === 'string' ? waits(issued) : issued
  }

  /** Reads a Secret and parses the certificate in it. */
  *#kept(of: { readonly namespace: string; readonly name: string }, certificate?: Certificate): Flow<Kept> {
    const secret = yield* this.#objects.read<TlsSecret>(secrets, of)
    const { certPem, keyPem } = secret === undefined ? { certPem: '', keyPem: '' } : pemsOf(secret)
    if (certPem === '' || keyPem === '') return { secret, facts: undefined }
    const order = certificate && orderOf(certificate, this.#process.nowMs)
    return { secret, facts: yield* this.#process.examine({ certPem, keyPem, ...(order !== undefined && { order }) }) }
  }

  *#tellStatus(certificate: Certificate, { facts }: Kept, finding: Finding | undefined, isIssued: boolean): Flow<boolean> {
    const known: CertificateFacts | undefined = typeof facts === 'object' ? facts : undefined
    const status = statusOf(certificate, known, finding, isIssued, this.#process.nowMs)
    return yield* this.#tell(certificates, certificate, status)
  }

  *#tell(list: string, object: { readonly metadata: OwnMeta; readonly status?: object }, status: object): Flow<boolean> {
    if (deepEqual(object.status, status)) return true
    const written = yield* askApi(this.#process, 'PUT', `${pathOf(list, object.metadata)}/status`, { ...object, status })
    if (written?.status === 200) this.#objects.note(list, written.body as { readonly metadata: OwnMeta })
    // A conflict or a deletion is not a failure, because the next reconcile sees the new state.
    if (written !== undefined && [200, 404, 409].includes(written.status)) return true
    return this.#failed(`status of ${object.metadata.name}`, faultOf(written))
  }

  #failed(what: string, why: string): boolean {
    this.#process.err(`could not write ${what}: ${why}`)
    return false
  }
}

const pemsOf = ({ data = {} }: TlsSecret): IssuedCertificate => {
  const [certPem = '', keyPem = '', caPem = ''] = ['tls.crt', 'tls.key', 'ca.crt'].map(file => atob(data[file] ?? ''))
  return { certPem, keyPem, caPem }
}
