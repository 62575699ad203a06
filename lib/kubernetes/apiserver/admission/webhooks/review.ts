// Builds the AdmissionReview that is sent to a webhook, and validates the response (apiserver, pkg/admission/plugin/webhook/request).

import { decodeBase64 } from '../../../../runtime/std/index.js'
import { type ApiObject, type DeleteOptions, isMap, type Json, parseJson, type Status } from '../../../object/index.js'
import { userInfoOf } from '../../authentication/user.js'
import type { Attributes, Named } from '../attributes.js'
import type { Admission } from '../plugin.js'

/** A webhook's response, after validation. */
export interface Judgement {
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
export const reviewVersion = (accepted: readonly string[] = []): string | undefined => accepted.find(version => versions.includes(version))

/** The objects must already be converted to the version of `named`. */
export function reviewOf(version: string, uid: string, attributes: Attributes, named: Named, object?: ApiObject, old?: ApiObject): object {
  const request = { uid, ...requestOf(attributes, named), object: object ?? null, oldObject: old ?? null }
  return { kind: 'AdmissionReview', apiVersion: `${group}/${version}`, request }
}

/** Builds the AdmissionRequest for the matched version, without its objects. CEL expressions see it as `request`. */
export function requestOf({ admission, asked, subresource, namespace, name }: Attributes, named: Named): object {
  return {
    kind: named.kind,
    resource: named.resource,
    requestKind: asked.kind,
    requestResource: asked.resource,
    ...(subresource === '' ? {} : { subResource: subresource, requestSubResource: subresource }),
    ...(name === '' ? {} : { name }),
    ...(namespace === '' ? {} : { namespace }),
    operation: admission.operation,
    userInfo: userInfoOf(admission.call.user),
    dryRun: admission.dryRun,
    options: optionsOf(admission)
  }
}

const optionKinds: Readonly<Record<string, string>> = { CREATE: 'CreateOptions', UPDATE: 'UpdateOptions', DELETE: 'DeleteOptions' }

/** Returns the operation's options, which come from the query or from the body of a delete request. */
function optionsOf({ operation, call, options }: Admission): DeleteOptions | object | null {
  const kind = optionKinds[operation]
  if (kind === undefined) return null
  const header = { kind, apiVersion: 'meta.k8s.io/v1' }
  if (options !== undefined) return { ...options, ...header }
  const [manager, validation, dryRun] = ['fieldManager', 'fieldValidation', 'dryRun'].map(name => call.query.get(name) ?? '')
  return {
    ...header,
    ...(manager === '' ? {} : { fieldManager: manager }),
    ...(validation === '' ? {} : { fieldValidation: validation }),
    ...(dryRun === '' ? {} : { dryRun: call.query.all('dryRun') })
  }
}

// The functions below parse responses.

interface Answered {
  readonly kind?: unknown
  readonly apiVersion?: unknown
  readonly response?: Readonly<Record<string, unknown>> | null
}

const textsOf = (value: unknown): readonly string[] => (Array.isArray(value) ? value.filter(one => typeof one === 'string') : [])

const invalid = (why: string): string => `received invalid webhook response: ${why}`

/** Returns an error message if the body is not a valid response to the request. */
export function judgementOf(body: unknown, version: string, uid: string, mutates: boolean): Judgement | string {
  const { kind, apiVersion, response } = (isMap(body) ? body : {}) as Answered
  if (!isMap(response)) return invalid('webhook response was absent')
  const { allowed, patch, patchType, status, warnings, auditAnnotations } = response
  if (allowed !== undefined && allowed !== null && typeof allowed !== 'boolean') {
    return `failed to call webhook: json: cannot unmarshal ${typeof allowed} into Go struct field AdmissionResponse.response.allowed of type bool`
  }
  const isPatched = typeof patch === 'string' && patch !== ''
  if (version === 'v1') {
    if (response.uid !== uid) return invalid(`expected response.uid=${JSON.stringify(uid)}, got ${JSON.stringify(response.uid ?? '')}`)
    if (kind !== 'AdmissionReview' || apiVersion !== `${group}/v1`) {
      const got = `${String(apiVersion ?? '')}, Kind=${String(kind ?? '')}`
      return invalid(`expected webhook response of ${group}/v1, Kind=AdmissionReview, got ${got}`)
    }
    const fault = patchFault(isPatched, patchType ?? undefined, mutates)
    if (fault !== undefined) return invalid(fault)
  }
  const operations = mutates && isPatched && allowed === true ? operationsOf(patch) : []
  if (typeof operations === 'string') return `received undecodable patch in webhook response: ${operations}`
  return {
    allowed: allowed === true,
    status: isMap(status) ? (status as Partial<Status>) : undefined,
    patch: operations.length === 0 ? undefined : operations,
    warnings: textsOf(warnings),
    annotations: Object.fromEntries(
      Object.entries(isMap(auditAnnotations) ? auditAnnotations : {}).filter((one): one is [string, string] => typeof one[1] === 'string')
    )
  }
}

/** Decodes a base64 JSON Patch. Returns an error message if it is invalid. */
function operationsOf(patch: string): Json[] | string {
  try {
    const operations = parseJson(new TextDecoder().decode(decodeBase64(patch))) ?? []
    if (Array.isArray(operations) && operations.every(isMap)) return operations as Json[]
    return `json: cannot unmarshal ${Array.isArray(operations) ? 'an item' : typeof operations} into Go value of type jsonpatch.Patch`
  } catch (error) {
    return error instanceof Error ? error.message : String(error)
  }
}

function patchFault(isPatched: boolean, type: unknown, mutates: boolean): string | undefined {
  if (!mutates) {
    if (isPatched) return 'validating webhook may not return response.patch'
    return type === undefined ? undefined : 'validating webhook may not return response.patchType'
  }
  if (isPatched && type === undefined) return 'webhook returned response.patch but not response.patchType'
  if (!isPatched && type !== undefined) return 'webhook returned response.patchType but not response.patch'
  if (type === '') return 'webhook returned invalid response.patchType of ""'
  return type === undefined || type === 'JSONPatch' ? undefined : `unsupported patch type ${JSON.stringify(type)}`
}
