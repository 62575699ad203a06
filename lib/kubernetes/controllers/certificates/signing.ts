// The signing controller issues certificates for approved requests that name a built-in Kubernetes signer. It signs
// them with the cluster's certificate authority.

import { cryptoPort } from '../../../io/crypto/index.js'
import { ask, type Flow } from '../../../runtime/actor/index.js'
import { resources } from '../../client/index.js'
import type { CertificateSigningRequest } from '../../kinds/index.js'
import { type Condition, formatTime, isBeingDeleted } from '../../object/index.js'
import { type ControllerDefinition, type ControllerScope, doneIf, type Reconciled } from '../controller.js'
import { faultOfRequest } from './signers.js'

const timeoutMs = 30_000
const secondsMax = 365 * 86_400 // Upstream's default for `--cluster-signing-duration`.
const backdateMs = 5 * 60_000 // Certificates are backdated to tolerate clock skew.

export const certificateSigningController: ControllerDefinition = {
  name: 'certificatesigningrequest-signing-controller',
  interests: [{ resource: resources.certificateSigningRequests }],
  needs: [],
  start: scope => new CertificateSigningController(scope)
}

class CertificateSigningController {
  readonly #scope: ControllerScope

  constructor(scope: ControllerScope) {
    this.#scope = scope
    scope.keep({ resource: resources.certificateSigningRequests, wants: isWaiting, reconcile: request => this.#sign(request) })
  }

  *#sign(request: CertificateSigningRequest): Flow<Reconciled> {
    const { authority } = this.#scope.options
    if (authority === undefined) return 'done'
    const fault = faultOfRequest(request)
    if (fault === 'another signer') return 'done'
    if (fault !== undefined) return yield* this.#tell(request, { conditions: [...conditionsOf(request), this.#failed(fault)] })
    const { ctx } = this.#scope
    const { request: text, usages = [], expirationSeconds = secondsMax } = request.spec
    const made = yield* ask(ctx.port(cryptoPort), timeoutMs, 'certify', {
      authority,
      requestPem: atob(text),
      usages,
      fromMs: ctx.clusterMs - backdateMs,
      untilMs: ctx.clusterMs + Math.min(expirationSeconds, secondsMax) * 1000
    })
    if (made.ok) return yield* this.#tell(request, { certificate: btoa(made.value) })
    ctx.log('a certificate could not be made', { name: request.metadata.name, why: made.error.code })
    return 'retry'
  }

  #failed(message: string): Condition {
    const now = formatTime(this.#scope.ctx.clusterMs)
    return { type: 'Failed', status: 'True', reason: 'SignerValidationFailure', message, lastUpdateTime: now, lastTransitionTime: now }
  }

  *#tell(request: CertificateSigningRequest, status: NonNullable<CertificateSigningRequest['status']>): Flow<Reconciled> {
    const changed = { ...request, status: { ...request.status, ...status } }
    return doneIf(yield* this.#scope.client.updateStatus(resources.certificateSigningRequests, changed), 'Conflict')
  }
}

const conditionsOf = ({ status }: CertificateSigningRequest): readonly Condition[] => status?.conditions ?? []

/** Returns whether the request is approved, has no certificate yet, and is neither denied nor failed. */
function isWaiting(request: CertificateSigningRequest): boolean {
  const types = conditionsOf(request).map(({ type }) => type)
  if (isBeingDeleted(request) || (request.status?.certificate ?? '') !== '') return false
  return types.includes('Approved') && !types.includes('Denied') && !types.includes('Failed')
}
