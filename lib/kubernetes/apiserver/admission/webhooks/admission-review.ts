// Builds the AdmissionReview that is sent to a webhook, and validates the response (apiserver,
// pkg/admission/plugin/webhook/request).

import { type ApiObject, type DeleteOptions, isMap, type Json, parseJson, type Status } from '../../../object/index.js'
import { userInfoOf } from '../../authentication/user.js'
import type { AdmissionAttributes, ResourceIdentity } from '../attributes.js'
import type { Admission } from '../plugin.js'

/** A webhook's response, after validation. */
export interface WebhookResponse {
  readonly allowed: boolean
  readonly status: Partial<Status> | undefined
  /** The JSON Patch operations, or undefined if there are none. */
  readonly patch: Json[] | undefined
  readonly warnings: readonly string[]
  /** The annotations for the audit log. */
  readonly annotations: Readonly<Record<string, string>>
}

const group = 'admission.k8s.io'
const versions = ['v1', 'v1beta1']

/** Returns the first of the webhook's accepted versions that we support. */
export const reviewVersion = (accepted: readonly string[] = []): string | undefined =>
  accepted.find(version => versions.includes(version))

/** The objects must already be converted to the version of `identity`. */
export function buildAdmissionReview(
  version: string,
  uid: string,
  attributes: AdmissionAttributes,
  identity: ResourceIdentity,
  object?: ApiObject,
  old?: ApiObject
): object {
  const request = {
    uid,
    ...buildAdmissionRequest(attributes, identity),
    object: object ?? null,
    oldObject: old ?? null
  }
  return { kind: 'AdmissionReview', apiVersion: `${group}/${version}`, request }
}

/** Builds the AdmissionRequest for the matched version, without its objects. CEL expressions see it as `request`. */
export function buildAdmissionRequest(
  { admission, requested, subresource, namespace, name }: AdmissionAttributes,
  identity: ResourceIdentity
): object {
  return {
    kind: identity.kind,
    resource: identity.resource,
    requestKind: requested.kind,
    requestResource: requested.resource,
    ...(subresource === '' ? {} : { subResource: subresource, requestSubResource: subresource }),
    ...(name === '' ? {} : { name }),
    ...(namespace === '' ? {} : { namespace }),
    operation: admission.operation,
    userInfo: userInfoOf(admission.call.user),
    dryRun: admission.dryRun,
    options: optionsOf(admission)
  }
}

const optionKinds: Readonly<Record<string, string>> = {
  CREATE: 'CreateOptions',
  UPDATE: 'UpdateOptions',
  DELETE: 'DeleteOptions'
}

/** Returns the operation's options, which come from the query or from the body of a delete request. */
function optionsOf({ operation, call, options }: Admission): DeleteOptions | object | null {
  const kind = optionKinds[operation]
  if (kind === undefined) return null
  const header = { kind, apiVersion: 'meta.k8s.io/v1' }
  if (options !== undefined) return { ...options, ...header }
  const [manager, validation, dryRun] = ['fieldManager', 'fieldValidation', 'dryRun'].map(
    name => call.query.get(name) ?? ''
  )
  return {
    ...header,
    ...(manager === '' ? {} : { fieldManager: manager }),
    ...(validation === '' ? {} : { fieldValidation: validation }),
    ...(dryRun === '' ? {} : { dryRun: call.query.all('dryRun') })
  }
}

// The functions below parse responses.

interface RawReview {
  readonly kind?: unknown
  readonly apiVersion?: unknown
  readonly response?: Readonly<Record<string, unknown>> | null
}

const textsOf = (value: unknown): readonly string[] =>
  Array.isArray(value) ? value.filter(item => typeof item === 'string') : []

const invalid = (reason: string): string => `received invalid webhook response: ${reason}`

/** Returns an error message if the body is not a valid response to the request. */
export function parseWebhookResponse(
  body: unknown,
  version: string,
  uid: string,
  mutates: boolean
): WebhookResponse | string {
  const { kind, apiVersion, response } = (isMap(body) ? body : {}) as RawReview
  if (!isMap(response)) return invalid('webhook response was absent')
  const { allowed, patch, patchType, status, warnings, auditAnnotations } = response
  if (allowed !== undefined && allowed !== null && typeof allowed !== 'boolean') {
    return `failed to call webhook: json: cannot unmarshal ${typeof allowed} into Go struct field AdmissionResponse.response.allowed of type bool`
  }
  const isPatched = typeof patch === 'string' && patch !== ''
  if (version === 'v1') {
    if (response.uid !== uid)
      return invalid(`expected response.uid=${JSON.stringify(uid)}, got ${JSON.stringify(response.uid ?? '')}`)
    if (kind !== 'AdmissionReview' || apiVersion !== `${group}/v1`) {
      const got = `${String(apiVersion ?? '')}, Kind=${String(kind ?? '')}`
      return invalid(`expected webhook response of ${group}/v1, Kind=AdmissionReview, got ${got}`)
    }
    const problem = checkPatchFields(isPatched, patchType ?? undefined, mutates)
    if (problem !== undefined) return invalid(problem)
  }
  const operations = mutates && isPatched && allowed === true ? operationsOf(patch) : []
  if (typeof operations === 'string') return `received undecodable patch in webhook response: ${operations}`
  return {
    allowed: allowed === true,
    status: isMap(status) ? (status as Partial<Status>) : undefined,
    patch: operations.length === 0 ? undefined : operations,
    warnings: textsOf(warnings),
    annotations: Object.fromEntries(
      Object.entries(isMap(auditAnnotations) ? auditAnnotations : {}).filter(
        (item): item is [string, string] => typeof item[1] === 'string'
      )
    )
  }
}

/** Decodes a base64 JSON Patch. Returns an error message if it is invalid. */
function operationsOf(patch: string): Json[] | string {
  try {
    const operations = parseJson(new TextDecoder().decode(Uint8Array.fromBase64(patch))) ?? []
    if (Array.isArray(operations) && operations.every(isMap)) return operations as Json[]
    return `json: cannot unmarshal ${Array.isArray(operations) ? 'an item' : typeof operations} into Go value of type jsonpatch.Patch`
  } catch (error) {
    return error instanceof Error ? error.message : String(error)
  }
}

function checkPatchFields(isPatched: boolean, type: unknown, mutates: boolean): string | undefined {
  if (!mutates) {
    if (isPatched) return 'validating webhook may not return response.patch'
    return type === undefined ? undefined : 'validating webhook may not return response.patchType'
  }
  if (isPatched && type === undefined) return 'webhook returned response.patch but not response.patchType'
  if (!isPatched && type !== undefined) return 'webhook returned response.patchType but not response.patch'
  if (type === '') return 'webhook returned invalid response.patchType of ""'
  return type === undefined || type === 'JSONPatch' ? undefined : `unsupported patch type ${JSON.stringify(type)}`
}
