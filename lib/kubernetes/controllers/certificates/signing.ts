// The signing controller issues certificates for approved requests that name a built-in Kubernetes signer. It signs
// them with the cluster's certificate authority.

import { cryptoPort } from '../../../io/crypto/index.js'
import { ask, type Flow } from '../../../runtime/actor/index.js'
import { resources } from '../../client/index.js'
import type { CertificateSigningRequest } from '../../kinds/index.js'
import { type Condition, formatTime, isBeingDeleted } from '../../object/index.js'
import {
  type ControllerDefinition,
  type ControllerScope,
  doneOrRetry,
  type ReconcileResult
} from '../controller-framework.js'
import { validateSigningRequest } from './built-in-signer-rules.js'

const timeoutMs = 30_000
const durationSecondsMax = 365 * 86_400 // Upstream's default for `--cluster-signing-duration`.
const backdateMs = 5 * 60_000 // Certificates are backdated to tolerate clock skew.

export const certificateSigningController: ControllerDefinition = {
  name: 'certificatesigningrequest-signing-controller',
  serviceAccount: 'certificate-controller',
  startTriggers: [{ resource: resources.certificateSigningRequests }],
  start: scope => new CertificateSigningController(scope)
}

class CertificateSigningController {
  readonly #scope: ControllerScope

  constructor(scope: ControllerScope) {
    this.#scope = scope
    scope.reconcileEach({
      backOffBaseMs: 200,
      resource: resources.certificateSigningRequests,
      filter: isAwaitingSigning,
      reconcile: request => this.#sign(request)
    })
  }

  *#sign(request: CertificateSigningRequest): Flow<ReconcileResult> {
    const { authority } = this.#scope.options
    if (authority === undefined) return 'done'
    const validationError = validateSigningRequest(request)
    if (validationError === 'another signer') return 'done'
    if (validationError !== undefined)
      return yield* this.#updateStatus(request, {
        conditions: [...conditionsOf(request), this.#failedCondition(validationError)]
      })
    const { ctx } = this.#scope
    const { request: encodedRequest, usages = [], expirationSeconds = durationSecondsMax } = request.spec
    const issued = yield* ask(ctx.port(cryptoPort), timeoutMs, 'certify', {
      authority,
      requestPem: atob(encodedRequest),
      usages,
      fromMs: ctx.clusterMs - backdateMs,
      untilMs: ctx.clusterMs + Math.min(expirationSeconds, durationSecondsMax) * 1000
    })
    if (issued.ok) return yield* this.#updateStatus(request, { certificate: btoa(issued.value) })
    ctx.log('a certificate could not be made', { name: request.metadata.name, why: issued.error.code })
    return 'retry'
  }

  #failedCondition(message: string): Condition {
    const now = formatTime(this.#scope.ctx.clusterMs)
    return {
      type: 'Failed',
      status: 'True',
      reason: 'SignerValidationFailure',
      message,
      lastUpdateTime: now,
      lastTransitionTime: now
    }
  }

  *#updateStatus(
    request: CertificateSigningRequest,
    status: NonNullable<CertificateSigningRequest['status']>
  ): Flow<ReconcileResult> {
    const changed = { ...request, status: { ...request.status, ...status } }
    return doneOrRetry(
      yield* this.#scope.client.updateStatus(resources.certificateSigningRequests, changed),
      'Conflict'
    )
  }
}

const conditionsOf = ({ status }: CertificateSigningRequest): readonly Condition[] => status?.conditions ?? []

/** Returns whether the request is approved, has no certificate yet, and is not denied, failed or being deleted. */
function isAwaitingSigning(request: CertificateSigningRequest): boolean {
  const types = conditionsOf(request).map(({ type }) => type)
  if (isBeingDeleted(request) || (request.status?.certificate ?? '') !== '') return false
  return types.includes('Approved') && !types.includes('Denied') && !types.includes('Failed')
}
