// The stand-in for cert-manager's controller. It sets the readiness of issuers and writes the Secrets of Certificates.
// The decisions are made in `certificates.ts` and `issuers.ts`.
//
// Several replicas can run safely, because each applies a whole Secret at once and updates a status only for the
// version that it has read.

import type { CertificateInfo, IssuedCertificate } from '../../../io/crypto/index.js'
import { deepEqual } from '../../../kubernetes/object/index.js'
import type { Flow } from '../../../runtime/actor/index.js'
import { errorMessageOf, requestApi } from '../in-cluster-client.js'
import { InClusterInformer, type InformerMetadata, objectPath } from '../in-cluster-informer.js'
import type { ProgramContext } from '../stand-in-program-interface.js'
import {
  type Certificate,
  type ConditionReason,
  certificateStatusOf,
  checkUnsupportedFields,
  desiredSecret,
  isSecretUpToDate,
  issueOrderOf,
  ownerOf,
  reasonToIssue,
  type StoredCertificate,
  type TlsSecret,
  withCondition
} from './certificates.js'
import { certificatesFor, type Ingress, isOwnedBy } from './ingresses.js'
import { type Issuer, type IssuerReadiness, issuerLists, issuerReadinessOf, resolveIssuerRef } from './issuers.js'

export const certificatesPath = '/apis/cert-manager.io/v1/certificates'
const ingressesPath = '/apis/networking.k8s.io/v1/ingresses'
const certificateRequestsPath = '/apis/cert-manager.io/v1/certificaterequests'
export const secretsPath = '/api/v1/secrets'
const fieldManager = 'cert-manager-certificates-issuing'

type Authority = IssuerReadiness & {
  readonly pair?: { readonly certPem: string; readonly keyPem: string; readonly caPem: string }
}

export class CertificateController {
  readonly #process: ProgramContext
  readonly #informer: InClusterInformer
  readonly #resourceNamespace: string

  /** `resourceNamespace` is the namespace that holds the Secrets of ClusterIssuers. */
  constructor(process: ProgramContext, resourceNamespace: string) {
    this.#process = process
    this.#informer = new InClusterInformer(process)
    this.#resourceNamespace = resourceNamespace
  }

  start(): void {
    this.#informer.watch(
      [...Object.values(issuerLists), certificatesPath, certificateRequestsPath, ingressesPath, secretsPath],
      () => this.#reconcile()
    )
  }

  *#reconcile(): Flow<boolean> {
    let succeeded = true
    const reconcileEach = function* (
      metas: readonly InformerMetadata[],
      reconcile: (meta: InformerMetadata) => Flow<boolean>
    ): Flow<void> {
      for (const meta of metas) if (meta.deletionTimestamp === undefined && !(yield* reconcile(meta))) succeeded = false
    }
    for (const list of Object.values(issuerLists))
      yield* reconcileEach(this.#informer.all(list), meta => this.#reconcileIssuer(list, meta))
    yield* reconcileEach(this.#informer.all(ingressesPath), meta => this.#reconcileIngress(meta))
    yield* reconcileEach(this.#informer.all(certificatesPath), meta => this.#reconcileCertificate(meta))
    yield* reconcileEach(this.#informer.all(certificateRequestsPath), meta => this.#reconcileRequest(meta))
    return succeeded
  }

  /**
   * Ensures that an Ingress with an issuer annotation owns exactly the Certificates that it requests. Certificates that
   * it does not own are left alone.
   */
  *#reconcileIngress(meta: InformerMetadata): Flow<boolean> {
    const ingress = yield* this.#informer.read<Ingress>(ingressesPath, meta)
    const desired = ingress && certificatesFor(ingress)
    if (desired === undefined) return true
    const inNamespace = this.#informer.all(certificatesPath).filter(({ namespace }) => namespace === meta.namespace)
    for (const { name } of inNamespace.filter(
      existing => isOwnedBy(existing, meta) && !desired.some(({ metadata }) => metadata.name === existing.name)
    ))
      yield* requestApi(
        this.#process,
        'DELETE',
        objectPath(certificatesPath, { name, ...(meta.namespace !== undefined && { namespace: meta.namespace }) })
      )
    for (const certificate of desired) {
      const existing = yield* this.#informer.read<Certificate>(certificatesPath, certificate.metadata)
      if (existing !== undefined && (!isOwnedBy(existing.metadata, meta) || deepEqual(existing.spec, certificate.spec)))
        continue
      const path = objectPath(certificatesPath, certificate.metadata)
      const written =
        existing === undefined
          ? yield* requestApi(this.#process, 'POST', path.slice(0, path.lastIndexOf('/')), certificate)
          : yield* requestApi(this.#process, 'PUT', path, { ...existing, spec: certificate.spec })
      if (written === undefined || (written.status >= 300 && written.status !== 409))
        return this.#logWriteError(`certificate ${certificate.metadata.name}`, errorMessageOf(written))
      if (written.status < 300) this.#informer.recordWrite(certificatesPath, written.body as Certificate)
    }
    return true
  }

  /**
   * Marks a CertificateRequest as not simulated. The stand-in never creates one itself, so it must come from another
   * client.
   */
  *#reconcileRequest(meta: InformerMetadata): Flow<boolean> {
    const request = yield* this.#informer.read<Pick<Issuer, 'metadata' | 'status'>>(certificateRequestsPath, meta)
    if (request === undefined || request.status?.conditions !== undefined) return true
    const finding = {
      reason: 'NotSimulated',
      message: "kabuki's cert-manager issues Certificates but does not handle CertificateRequests"
    }
    const conditions = withCondition([], 'Ready', false, finding, undefined, this.#process.nowMs)
    return yield* this.#updateStatus(certificateRequestsPath, request, { conditions })
  }

  *#reconcileIssuer(list: string, meta: InformerMetadata): Flow<boolean> {
    const issuer = yield* this.#informer.read<Issuer>(list, meta)
    if (issuer === undefined) return true
    const { isReady, reason, message } = yield* this.#authorityOf(issuer)
    const { conditions } = issuer.status ?? {}
    const updated = withCondition(
      conditions,
      'Ready',
      isReady,
      { reason, message },
      meta.generation,
      this.#process.nowMs
    )
    return yield* this.#updateStatus(list, issuer, { ...issuer.status, conditions: updated })
  }

  *#authorityOf({ metadata, spec }: Issuer): Flow<Authority> {
    if (spec.ca === undefined) return issuerReadinessOf({ spec }, undefined, undefined)
    const { secret, facts } = yield* this.#readStored({
      namespace: metadata.namespace ?? this.#resourceNamespace,
      name: spec.ca.secretName
    })
    const readiness = issuerReadinessOf({ spec }, secret, facts)
    return secret === undefined || !readiness.isReady ? readiness : { ...readiness, pair: pemsOf(secret) }
  }

  *#reconcileCertificate(meta: InformerMetadata): Flow<boolean> {
    const certificate = yield* this.#informer.read<Certificate>(certificatesPath, meta)
    if (certificate === undefined) return true
    const stored = yield* this.#readStored(
      { namespace: meta.namespace ?? '', name: certificate.spec.secretName },
      certificate
    )
    const reason = checkUnsupportedFields(certificate.spec) ?? reasonToIssue(certificate, stored, this.#process.nowMs)
    const issued =
      reason === undefined ? pemsOf(stored.secret as TlsSecret) : yield* this.#issue(certificate, stored, reason)
    if ('reason' in issued) return yield* this.#updateCertificateStatus(certificate, stored, issued, false)
    const desired = desiredSecret(certificate, issued, stored.secret?.type)
    if (stored.secret === undefined || !isSecretUpToDate(stored.secret, desired)) {
      const path = `${objectPath(secretsPath, { namespace: meta.namespace ?? '', name: desired.metadata.name })}?fieldManager=${fieldManager}&force=true`
      const applied = yield* requestApi(this.#process, 'PATCH', path, desired, {
        'content-type': 'application/apply-patch+yaml'
      })
      if (applied === undefined || applied.status >= 300)
        return this.#logWriteError(`secret ${desired.metadata.name}`, errorMessageOf(applied))
      this.#informer.recordWrite(secretsPath, applied.body as TlsSecret)
    }
    if (reason !== undefined) this.#process.out(`issued certificate ${meta.namespace}/${meta.name}: ${reason.message}`)
    const facts = reason === undefined ? stored.facts : yield* this.#process.inspectCertificate(issued)
    return yield* this.#updateCertificateStatus(certificate, { ...stored, facts }, undefined, reason !== undefined)
  }

  /** Issues a certificate, or returns the reason why that is not possible yet. */
  *#issue(
    certificate: Certificate,
    { secret }: StoredCertificate,
    reason: ConditionReason
  ): Flow<IssuedCertificate | ConditionReason> {
    const { metadata, spec } = certificate
    const owner = secret && ownerOf(secret)
    const others = this.#informer
      .all(certificatesPath)
      .filter(({ namespace, name }) => namespace === metadata.namespace && name === owner)
    if (reason.reason === 'NotSimulated' || (owner !== metadata.name && others.length > 0)) return reason
    const pending = (cause: string): ConditionReason => ({ ...reason, message: `${reason.message}: ${cause}` })
    const from = resolveIssuerRef(spec.issuerRef, metadata.namespace)
    const issuer = from && (yield* this.#informer.read<Issuer>(from.list, from.meta))
    if (issuer === undefined)
      return pending(
        from === undefined ? `kabuki does not simulate issuers of ${spec.issuerRef.group}` : 'its issuer does not exist'
      )
    const { isReady, message, pair } = yield* this.#authorityOf(issuer)
    if (!isReady) return pending(`its issuer is not ready: ${message}`)
    const order = issueOrderOf(certificate, this.#process.nowMs, secret && pemsOf(secret).keyPem)
    const issued = yield* this.#process.issue({ ...order, ...(pair !== undefined && { authority: pair }) })
    return typeof issued === 'string' ? pending(issued) : issued
  }

  /** Reads a Secret and parses the certificate in it. */
  *#readStored(
    secretRef: { readonly namespace: string; readonly name: string },
    certificate?: Certificate
  ): Flow<StoredCertificate> {
    const secret = yield* this.#informer.read<TlsSecret>(secretsPath, secretRef)
    const { certPem, keyPem } = secret === undefined ? { certPem: '', keyPem: '' } : pemsOf(secret)
    if (certPem === '' || keyPem === '') return { secret, facts: undefined }
    const order = certificate && issueOrderOf(certificate, this.#process.nowMs)
    return {
      secret,
      facts: yield* this.#process.inspectCertificate({ certPem, keyPem, ...(order !== undefined && { order }) })
    }
  }

  *#updateCertificateStatus(
    certificate: Certificate,
    { facts }: StoredCertificate,
    finding: ConditionReason | undefined,
    isIssued: boolean
  ): Flow<boolean> {
    const existing: CertificateInfo | undefined = typeof facts === 'object' ? facts : undefined
    const status = certificateStatusOf(certificate, existing, finding, isIssued, this.#process.nowMs)
    return yield* this.#updateStatus(certificatesPath, certificate, status)
  }

  *#updateStatus(
    list: string,
    object: { readonly metadata: InformerMetadata; readonly status?: object },
    status: object
  ): Flow<boolean> {
    if (deepEqual(object.status, status)) return true
    const written = yield* requestApi(this.#process, 'PUT', `${objectPath(list, object.metadata)}/status`, {
      ...object,
      status
    })
    if (written?.status === 200)
      this.#informer.recordWrite(list, written.body as { readonly metadata: InformerMetadata })
    // A conflict or a deletion is not a failure, because the next reconcile sees the new state.
    if (written !== undefined && [200, 404, 409].includes(written.status)) return true
    return this.#logWriteError(`status of ${object.metadata.name}`, errorMessageOf(written))
  }

  #logWriteError(target: string, cause: string): boolean {
    this.#process.err(`could not write ${target}: ${cause}`)
    return false
  }
}

const pemsOf = ({ data = {} }: TlsSecret): IssuedCertificate => {
  const [certPem = '', keyPem = '', caPem = ''] = ['tls.crt', 'tls.key', 'ca.crt'].map(file => atob(data[file] ?? ''))
  return { certPem, keyPem, caPem }
}
