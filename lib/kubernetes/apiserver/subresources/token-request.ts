// Serves serviceaccounts/token, which issues a service account token for the requested audiences, optionally bound to
// an object such as a pod. It follows upstream's pkg/registry/core/serviceaccount/storage/token.go.

import type { Flow } from '../../../runtime/actor/index.js'
import { getOwn } from '../../../runtime/std/index.js'
import type { Pod } from '../../kinds/index.js'
import { type ApiObject, errors, type FieldError, field, formatTime } from '../../object/index.js'
import { formatGroupVersionKind } from '../apply/parse-apply-body.js'
import {
  type BoundObjects,
  findLiveEntry,
  issueToken,
  mountedTokenSeconds,
  nodeOf
} from '../authentication/service-account/tokens.js'
import type { HttpReply, ResourceCall } from '../request/resource-request-and-response.js'
import { jsonReply } from '../request/serializer.js'
import { admitSubresourceBody } from '../verbs/create.js'
import type { SubresourceRegistry } from './handlers.js'

interface TokenRequest extends ApiObject {
  spec?: {
    attestations?: Record<string, string[]>
    audiences?: string[]
    expirationSeconds?: number
    boundObjectRef?: { kind?: string; apiVersion?: string; name?: string; uid?: string }
  }
  status?: object
}

const group = 'authentication.k8s.io'
const expected = {
  apiVersion: `${group}/v1`,
  kind: 'TokenRequest',
  schemaName: 'io.k8s.api.authentication.v1.TokenRequest'
}
const secondsDefault = 3600
const secondsMin = 600
const secondsMax = 2 ** 32
const extendedSeconds = 365 * 24 * 3600

export function* requestToken(registry: SubresourceRegistry, call: ResourceCall): Flow<HttpReply> {
  const { namespace, name } = call.target
  const admission = yield* admitSubresourceBody(registry, call, expected, (sent: TokenRequest) => {
    sent.spec = { ...sent.spec, expirationSeconds: sent.spec?.expirationSeconds ?? secondsDefault }
  })
  const request = admission.object as TokenRequest
  const account = (yield* findLiveEntry(registry, 'serviceaccounts', namespace, { name }))?.object()
  if (account === undefined) throw errors.notFound(call.resource.groupResource, name)
  checkAccount(request, account)
  const { issuers } = registry.authentication
  const seconds = request.spec?.expirationSeconds ?? secondsDefault
  const fieldErrors = validateAttestations(request) ?? validateExpiration(seconds)
  if (fieldErrors.length > 0) throw errors.invalid({ group, kind: 'TokenRequest' }, '', fieldErrors)
  const aud = request.spec?.audiences?.length ? request.spec.audiences : [...issuers]
  const spec = { ...request.spec, audiences: aud, expirationSeconds: seconds }
  const metadata = {
    ...request.metadata,
    name,
    uid: account.metadata.uid ?? '',
    creationTimestamp: formatTime(registry.ctx.clusterMs)
  }
  Object.assign(request, { metadata, spec, status: { token: '', expirationTimestamp: null } })
  yield* registry.admission.validate(admission)
  const bound: BoundObjects = {
    namespace,
    ...(yield* resolveBoundObject(registry, call, spec)),
    serviceaccount: { name, uid: account.metadata.uid ?? '' }
  }
  const isExtended =
    bound.pod !== undefined && seconds === mountedTokenSeconds && aud.every(audience => issuers.includes(audience))
  const lifetime = isExtended ? { seconds: extendedSeconds, warnSeconds: seconds } : { seconds }
  const token = yield* issueToken(registry.authentication, { aud, bound, ...lifetime })
  if (token === undefined)
    throw errors.serviceUnavailable('serviceaccounts/token is not served by this server: it has no key to sign with')
  const status = { token, expirationTimestamp: formatTime(registry.ctx.clusterMs + seconds * 1000) }
  return jsonReply({ ...request, spec: { boundObjectRef: null, ...spec }, status }, 201)
}

/** The name and UID in a request are optional, but must match the service account if they are set. */
function checkAccount({ metadata: { name, uid } }: ApiObject, { metadata: account }: ApiObject): void {
  if (name && name !== account.name) {
    const fieldError = field.invalid('metadata.name', name, 'must match the service account name if specified')
    throw errors.invalid({ group, kind: 'TokenRequest' }, account.name ?? '', [fieldError])
  }
  if (!uid || uid === account.uid) return
  const message = `the UID in the token request (${uid}) does not match the UID of the service account (${account.uid})`
  throw errors.conflict({ group, resource: 'TokenRequest' }, account.name ?? '', message)
}

const isWebhook = ({ apiVersion, kind = '' }: { apiVersion?: string; kind?: string } = {}): boolean =>
  apiVersion === 'admissionregistration.k8s.io/v1' && /^(?:Validating|Mutating)WebhookConfiguration$/.test(kind)

/** Only tokens bound to a webhook may have attestations, and `resolveBoundObject` rejects such tokens. */
function validateAttestations({
  spec: { attestations = {}, boundObjectRef } = {}
}: TokenRequest): readonly FieldError[] | undefined {
  if (Object.keys(attestations).length === 0 || isWebhook(boundObjectRef)) return undefined
  return [
    field.invalid(
      'spec.attestations',
      attestations,
      'attestations may only be specified with a webhook bound object reference'
    )
  ]
}

function validateExpiration(seconds: number): readonly FieldError[] {
  const path = 'spec.expirationSeconds'
  if (seconds < secondsMin) return [field.invalid(path, seconds, 'may not specify a duration less than 10 minutes')]
  if (seconds > secondsMax) return [field.invalid(path, seconds, 'may not specify a duration larger than 2^32 seconds')]
  return []
}

function* resolveBoundObject(
  registry: SubresourceRegistry,
  { target }: ResourceCall,
  { boundObjectRef }: NonNullable<TokenRequest['spec']>
): Flow<Partial<BoundObjects>> {
  if (boundObjectRef === undefined) return {}
  const { kind = '', apiVersion = '', name = '', uid = '' } = boundObjectRef
  const plural = apiVersion === 'v1' ? getOwn({ Pod: 'pods', Secret: 'secrets', Node: 'nodes' }, kind) : undefined
  if (plural === undefined) {
    const isGated = registry.gates.has('TokenAttestations') && isWebhook(boundObjectRef)
    const message = isGated ? ' (feature gate APIServerWebhookAuthenticationToken is disabled)' : ''
    throw errors.badRequest(`cannot bind token to object of type ${formatGroupVersionKind(apiVersion, kind)}${message}`)
  }
  const object = (yield* findLiveEntry(registry, plural, plural === 'nodes' ? '' : target.namespace, {
    name
  }))?.object()
  if (object === undefined) throw errors.notFound({ group: '', resource: plural }, name)
  const actualUid = object.metadata.uid ?? ''
  if (uid !== '' && uid !== actualUid) {
    const message = `the UID in the bound object reference (${uid}) does not match the UID in record. The object might have been deleted and then recreated`
    throw errors.conflict({ group: '', resource: kind }, name, message)
  }
  const reference = { name, uid: actualUid }
  if (plural !== 'pods') return { [kind.toLowerCase()]: reference }
  const pod = object as Pod
  if (pod.spec.serviceAccountName !== target.name) {
    const message = `cannot bind token for serviceaccount ${JSON.stringify(target.name)} to pod running with different serviceaccount name.`
    throw errors.badRequest(message)
  }
  const node = nodeOf(registry, pod)
  return { pod: reference, ...(node !== undefined && { node }) }
}
