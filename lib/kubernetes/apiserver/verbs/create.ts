// Handles POST requests that create an object.

import type { Flow } from '../../../runtime/actor/index.js'
import {
  beforeCreate,
  customResourceDefinitionKind,
  dropGatedFields,
  warningsOf,
  wipeSystemFields
} from '../../kinds/index.js'
import { type ApiObject, adaptLabelErrors, cloneJson, errors, type StatusError } from '../../object/index.js'
import { dedupOwnerReferences } from '../admission/fix-owners-and-managed-fields.js'
import type { Admission } from '../admission/plugin.js'
import { trackFieldsOnCreate } from '../apply/field-ownership.js'
import { awaitCrdConditions } from '../crd/crd-reconciler.js'
import { recordWrite } from '../history/write-recorder.js'
import { cacheConversion, toStorageVersion } from '../request/conversion.js'
import { decodeObject, type ExpectedType, expectedTypeOf, fieldValidationOf, isDryRun } from '../request/decoding.js'
import { addWarnings, type HttpReply, type ResourceCall } from '../request/resource-request-and-response.js'
import { keyOf } from '../resources/catalogue.js'
import { makeUid } from '../resources/uid.js'
import { CacheEntry } from '../storage/watch-cache/entry.js'
import { entryReply } from './get-and-list.js'
import { readEntry } from './guaranteed-update.js'
import type { Registry } from './handler-dependencies.js'
import { notifyTxnRejected, shrinkIfTooLarge, writeObject } from './store-write.js'

/** The number of attempts to generate a name that is not taken, as upstream. */
const generatedNameTries = 8
/** The number of attempts to allocate a value, such as an IP address, that concurrent requests may also pick. */
const allocationAttemptsMax = 16

export function* create(registry: Registry, call: ResourceCall): Flow<HttpReply> {
  const { resource, target, query } = call
  const dryRun = isDryRun(query.all('dryRun'), 'CreateOptions')
  const validation = fieldValidationOf(query, 'CreateOptions')
  if (target.name !== '') throw errors.methodNotAllowed(resource.groupResource, 'create')
  const object = decodeObject(
    call.body,
    call.contentType,
    expectedTypeOf(resource.kind),
    validation,
    registry.decoders,
    call.warnings
  )
  call.historyRecord?.recordName(object.metadata.name, object.metadata.generateName)
  wipeSystemFields(object)
  checkCreateNamespace(call, object)
  resource.kind.defaults(object)
  resource.kind.defaultTimestamps?.(object, registry.ctx.clusterMs)
  call.auditRecord?.recordRequestObject(object)
  dedupOwnerReferences(call, object)
  trackFieldsOnCreate(registry, call, object)
  return yield* createObject(registry, call, object, dryRun)
}

/**
 * Decodes an object posted to a subresource, such as an Eviction, and runs mutating admission. The caller must run
 * validating admission.
 */
export function* admitSubresourceBody(
  registry: Registry,
  call: ResourceCall,
  expected: ExpectedType,
  prepare: (object: ApiObject) => void
): Flow<Admission> {
  const dryRun = isDryRun(call.query.all('dryRun'), 'CreateOptions')
  const validation = fieldValidationOf(call.query, 'CreateOptions')
  const object = decodeObject(call.body, call.contentType, expected, validation, registry.decoders, call.warnings)
  checkCreateNamespace(call, object)
  prepare(object)
  call.auditRecord?.recordRequestObject(object)
  trackFieldsOnCreate(registry, call, object, expected)
  const admission: Admission = { operation: 'CREATE', call, object, old: undefined, dryRun }
  yield* registry.admission.admit(admission)
  return admission
}

function checkCreateNamespace(call: ResourceCall, object: ApiObject): void {
  if (call.resource.kind.namespaced && call.target.namespace === '')
    throw errors.badRequest('an empty namespace may not be set during creation')
  checkNamespace(call, object)
}

/**
 * Expects the namespace, defaults and managed fields to be set. Used for POST, and when a PUT or an apply finds no
 * object.
 */
export function* createObject(
  registry: Registry,
  call: ResourceCall,
  object: ApiObject,
  dryRun: boolean
): Flow<HttpReply> {
  yield* registry.admission.admit({ operation: 'CREATE', call, object, old: undefined, dryRun })
  checkCreateNamespace(call, object) // Check the namespace again, because a webhook may have changed it.
  dropGatedFields(
    registry.schemas,
    registry.gates,
    call.resource.kind,
    object,
    undefined,
    registry.newerFeatures.noteGate
  )
  const isGenerated = !object.metadata.name && !!object.metadata.generateName
  for (let tries = 1; ; tries++) {
    const candidate = isGenerated ? cloneJson(object) : object
    const result = yield* tryCreate(registry, call, candidate, dryRun)
    if ('reply' in result) {
      if (call.resource.kind.schemaName === customResourceDefinitionKind.schemaName && !dryRun)
        yield* awaitCrdConditions(registry)
      return result.reply
    }
    if (!isGenerated || tries >= generatedNameTries) throw nameTakenError(call, candidate, result.existing)
  }
}

/** Either the response, or `existing` if an object with that name already exists. */
type CreateResult = { readonly reply: HttpReply } | { readonly existing: CacheEntry | undefined }

function* tryCreate(registry: Registry, call: ResourceCall, object: ApiObject, dryRun: boolean): Flow<CreateResult> {
  const { resource, target, cacher } = call
  const { ctx } = registry
  const version = providedResourceVersion(object)
  const admission: Admission = { operation: 'CREATE', call, object, old: undefined, dryRun }
  addWarnings(call, resource.kind.warningsBeforeCreate?.(object) ?? [])
  const fieldErrors = beforeCreate(resource.kind, object, {
    namespace: target.namespace,
    nowMs: ctx.clusterMs,
    uid: makeUid(ctx),
    random: () => ctx.random()
  })
  const name = object.metadata.name ?? ''
  if (fieldErrors.length > 0)
    throw errors.invalid(resource.groupKind, name, adaptLabelErrors(fieldErrors, registry.gates))
  addWarnings(call, warningsOf(resource.kind, object, undefined))
  const key = keyOf(resource, target.namespace, name)
  for (let round = 1; ; round++) {
    const allocated = yield* registry.admission.allocate(admission)
    // Validate again after each allocation, so that admission sees the address that will be stored.
    if (round === 1 || allocated !== admission) yield* registry.admission.validate(allocated)
    if (version > 0 && target.verb === 'create' && !dryRun) throw resourceVersionSetError()
    // An object that cannot be decrypted still exists, so its name is taken.
    if (registry.transformer.decryptErrorOf(key) !== undefined) return { existing: undefined }
    const { object: attempt = object, txnParts } = yield* registry.admission.collectTxnParts(allocated)
    const stored = cacher.format.encode(yield* toStorageVersion(registry, resource, attempt))
    if (dryRun) {
      const existing = yield* readEntry(registry, call, key)
      if (existing !== undefined) return { existing }
      // As upstream, a dry run returns the resource version that the client sent.
      const entry =
        version > 0 ? cacher.format.decode(key, stored, version) : new CacheEntry(cacher.format, key, stored, 0)
      return { reply: createdReply(registry, call, attempt, entry) }
    }
    const written = yield* writeObject(registry, call, { key, expectedRevision: 0, value: stored, txnParts })
    if (shrinkIfTooLarge(call, written, object)) continue
    if (written.ok) {
      recordWrite(ctx, call, { revision: written.revision, object: attempt })
      return { reply: createdReply(registry, call, attempt, cacher.format.decode(key, stored, written.revision)) }
    }
    const { current } = written
    if (current !== undefined) return { existing: cacher.format.decode(key, current.value, current.modRevision) }
    notifyTxnRejected(txnParts, written.txnPartValues, round >= allocationAttemptsMax)
    if (round >= allocationAttemptsMax) throw errors.serverTimeout(resource.groupResource, 'create')
  }
}

function createdReply(
  registry: Registry,
  call: ResourceCall,
  object: ApiObject,
  entry: CacheEntry | undefined
): HttpReply {
  if (entry === undefined) throw errors.internalError('an object just written cannot be read')
  cacheConversion(call.resource, entry, object)
  return entryReply(registry, call, entry, 201)
}

/** Returns the resource version that the client set on a new object, or 0 if it is missing or invalid. */
const providedResourceVersion = ({ metadata: { resourceVersion = '' } }: ApiObject): number =>
  /^\d{1,15}$/.test(resourceVersion) ? Number(resourceVersion) : 0

// Upstream's storage returns a plain error here rather than a Status, which becomes a 500 without a reason
// (ErrorToAPIStatus).
const resourceVersionSetError = (): StatusError =>
  errors.unclassified('resourceVersion should not be set on objects to be created')

/**
 * If `generateName` is set, the error says that no unique name could be generated, even if `name` is set too
 * (upstream's CheckGeneratedNameError).
 */
function nameTakenError(
  { resource: { groupResource } }: ResourceCall,
  { metadata }: ApiObject,
  existing: CacheEntry | undefined
): StatusError {
  const name = metadata.name ?? ''
  const error = metadata.generateName
    ? errors.generateNameConflict(groupResource, name)
    : errors.alreadyExists(groupResource, name)
  const { status } = error
  if (existing?.object().metadata.deletionTimestamp !== undefined)
    status.message = `object is being deleted: ${status.message}`
  return error
}

export function checkNamespace({ target, resource }: ResourceCall, object: ApiObject): void {
  const { namespace } = object.metadata
  if (!resource.kind.namespaced) delete object.metadata.namespace
  else if (namespace === undefined || namespace === '') object.metadata.namespace = target.namespace
  else if (namespace !== target.namespace) {
    throw errors.badRequest('the namespace of the provided object does not match the namespace sent on the request')
  }
}
