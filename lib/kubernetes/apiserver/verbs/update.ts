// Handles PUT requests for an object, its status, or a namespace's finalizers. Patch, apply and the other kinds of
// update share the logic in this file.

import type { Flow } from '../../../runtime/actor/index.js'
import {
  beforeStatusUpdate,
  beforeSubresourceUpdate,
  beforeUpdate,
  dropGatedFields,
  type UpdateValidationOptions,
  warningsOf
} from '../../kinds/index.js'
import {
  type ApiObject,
  adaptLabelErrors,
  cloneJson,
  errors,
  type FieldError,
  field,
  keepTimesIfUnchanged,
  StatusError,
  withSpellingOf
} from '../../object/index.js'
import { dedupOwnerReferences } from '../admission/fix-owners-and-managed-fields.js'
import type { Admission } from '../admission/plugin.js'
import { trackFieldsOnCreate, trackFieldsOnUpdate } from '../apply/field-ownership.js'
import { decide, denialOf } from '../authorization/authorizer.js'
import { decodeObject, expectedTypeOf, fieldValidationOf, isDryRun } from '../request/decoding.js'
import { addWarnings, type HttpReply, type ResourceCall } from '../request/resource-request-and-response.js'
import { keyOf } from '../resources/catalogue.js'
import { checkNamespace, createObject } from './create.js'
import { entryReply } from './get-and-list.js'
import { type CurrentObject, guaranteedUpdate, type UpdateDecision } from './guaranteed-update.js'
import type { Registry } from './handler-dependencies.js'

export function* update(registry: Registry, call: ResourceCall): Flow<HttpReply> {
  const { resource, query } = call
  const dryRun = isDryRun(query.all('dryRun'), 'UpdateOptions')
  const validation = fieldValidationOf(query, 'UpdateOptions')
  const object = decodeObject(
    call.body,
    call.contentType,
    expectedTypeOf(resource.kind),
    validation,
    registry.decoders,
    call.warnings
  )
  checkNames(call, object)
  resource.kind.defaults(object)
  resource.kind.defaultTimestamps?.(object, registry.ctx.clusterMs)
  call.auditRecord?.recordRequestObject(object)
  dedupOwnerReferences(call, object)
  // biome-ignore lint/correctness/useYield: who makes an object may wait; this need not.
  function* create(): Flow<ApiObject> {
    checkUid(call, object, undefined)
    const created = cloneJson(object)
    trackFieldsOnCreate(registry, call, created)
    return created
  }
  const change = (found: CurrentObject) => decideReplacement(registry, call, object, found)
  return yield* updateOrCreate(registry, call, dryRun, { change, ...(resource.kind.allowCreateOnUpdate && { create }) })
}

function* decideReplacement(
  registry: Registry,
  call: ResourceCall,
  object: ApiObject,
  found: CurrentObject
): Flow<UpdateDecision> {
  checkUid(call, object, found.object)
  const updated = cloneJson(object)
  yield* trackFieldsOnUpdate(registry, call, updated, found.object)
  return yield* decideUpdate(registry, call, updated, found)
}

export interface UpsertHandlers {
  readonly change: (found: CurrentObject) => Flow<UpdateDecision>
  /** If this is absent, the object must already exist. */
  readonly create?: () => Flow<ApiObject>
}

/** If several requests create the same object at once, the first creates it and the others update it. */
export function* updateOrCreate(
  registry: Registry,
  call: ResourceCall,
  dryRun: boolean,
  handlers: UpsertHandlers
): Flow<HttpReply> {
  const { resource, target } = call
  for (let attempt = 1; ; attempt++) {
    const changed = yield* guaranteedUpdate(registry, call, dryRun, handlers.change)
    if (changed !== undefined) return entryReply(registry, call, changed.entry)
    if (handlers.create === undefined || target.subresource !== '')
      throw errors.notFound(resource.groupResource, target.name)
    const object = yield* handlers.create()
    yield* requireCreate(registry, call)
    try {
      return yield* createObject(registry, call, object, dryRun)
    } catch (error) {
      if (!(error instanceof StatusError) || error.reason !== 'AlreadyExists' || attempt >= attemptsMax) throw error
    }
  }
}

/** Requires the `create` permission, so that a user who may only update cannot create objects through an update. */
function* requireCreate(registry: Registry, { user, target, historyRecord }: ResourceCall): Flow<void> {
  const { group, resource, namespace, name } = target
  const permission = { verb: 'create', group, resource, subresource: '', namespace, name }
  const verdict = yield* decide(registry.authorization, user, permission)
  if (verdict.decision === 'allow') return
  historyRecord?.recordDenial(permission)
  throw denialOf(user, permission, verdict)
}

/**
 * Limits the retries when other clients keep creating the object before our create and deleting it before our update.
 */
const attemptsMax = 8

/**
 * Runs admission and validation for an update, and decides what to write. `object` is the desired state including its
 * managed fields, and is modified in place. `found` is not modified.
 */
export function* decideUpdate(
  registry: Registry,
  call: ResourceCall,
  object: ApiObject,
  found: CurrentObject
): Flow<UpdateDecision> {
  const admission: Admission = {
    operation: 'UPDATE',
    call,
    object,
    old: { ...found.object },
    dryRun: found.dryRun
  }
  yield* registry.admission.admit(admission)
  return yield* decideAdmittedUpdate(registry, admission, found, allocated => registry.admission.validate(allocated))
}

/**
 * Continues an update after mutating admission. `validate` runs validating admission, which may see the object in
 * another form, such as a Scale.
 */
export function* decideAdmittedUpdate(
  registry: Registry,
  admission: Admission,
  found: CurrentObject,
  validate: (request: Admission) => Flow<void>
): Flow<UpdateDecision> {
  const { call } = admission
  const { resource, target } = call
  const [object, old] = [admission.object as ApiObject, admission.old as ApiObject]
  // Stored objects include zero values. Add them to both objects, so that omitting one does not count as a change.
  for (const version of [object, old]) Object.assign(version, resource.withZeros(version, false))
  checkVersion(call, object, found)
  checkNamespace(call, object) // Check the namespace again, because a webhook may have changed it.
  const fieldErrors = prepareForUpdate(registry, call, object, old)
  if (fieldErrors.length > 0)
    throw errors.invalid(resource.groupKind, target.name, adaptLabelErrors(fieldErrors, registry.gates))
  if (target.subresource === '') addWarnings(call, warningsOf(resource.kind, object, old))
  else if (target.subresource === 'status') addWarnings(call, resource.kind.statusWarnings?.(object) ?? [])
  keepTimesIfUnchanged(object, found.object)
  const allocated = yield* registry.admission.allocate(admission)
  yield* validate(allocated)
  if (shouldDeleteDuringUpdate(call, object, found.object)) return yield* decideRemoval(registry, call, object, found)
  const { object: written = object, txnParts } = yield* registry.admission.collectTxnParts(allocated)
  return { kind: 'store', object: written, txnParts }
}

/** Returns the decision to remove the object. `finalState` is its final state, for the response. */
export function* decideRemoval(
  registry: Registry,
  call: ResourceCall,
  finalState: ApiObject | undefined,
  { object: old, dryRun }: CurrentObject
): Flow<UpdateDecision> {
  const parentCall = call.target.subresource === '' ? call : { ...call, target: { ...call.target, subresource: '' } }
  const { txnParts } = yield* registry.admission.collectTxnParts({
    operation: 'DELETE',
    call: parentCall,
    object: undefined,
    old,
    dryRun
  })
  return { kind: 'remove', responseObject: finalState, txnParts }
}

/** In a PUT, the UID is a precondition. In a patch, it is an immutable field. */
export function checkUid(
  { resource, target }: ResourceCall,
  { metadata: { uid } }: ApiObject,
  current: ApiObject | undefined
): void {
  if (uid === undefined || uid === '' || uid === current?.metadata.uid) return
  const detail = `UID in precondition: ${uid}, UID in object meta: ${current?.metadata.uid ?? ''}`
  const key = keyOf(resource, target.namespace, target.name)
  const message = `StorageError: invalid object, Code: 4, Key: ${key}, ResourceVersion: 0, AdditionalErrorMsg: Precondition failed: ${detail}`
  throw errors.conflict(resource.groupResource, target.name, message)
}

function checkVersion(
  { resource, target }: ResourceCall,
  { metadata: meta }: ApiObject,
  { revision }: CurrentObject
): void {
  const expected = meta.resourceVersion ?? ''
  if (expected === '' || expected === '0') {
    if (!resource.kind.allowUnconditionalUpdate) {
      const fieldError = field.invalid('metadata.resourceVersion', 0, 'must be specified for an update')
      // Upstream's error names the resource here, not the kind.
      const { group, resource: kind } = resource.groupResource
      throw errors.invalid({ group, kind }, target.name, [fieldError])
    }
    meta.resourceVersion = String(revision)
  } else if (expected !== String(revision)) throw errors.conflict(resource.groupResource, target.name)
}

function prepareForUpdate(
  { ctx, schemas, gates, newerFeatures }: Registry,
  { resource, target }: ResourceCall,
  object: ApiObject,
  old: ApiObject
): readonly FieldError[] {
  const { kind } = resource
  const validationContext: UpdateValidationOptions = {
    gates: dropGatedFields(schemas, gates, kind, object, old, newerFeatures.noteGate),
    comparable: (stored, updated) =>
      kind.schema === undefined ? withSpellingOf(schemas, kind.schemaName, stored, updated) : stored
  }
  if (target.subresource === 'status') {
    const fieldErrors = beforeStatusUpdate(kind, object, old, ctx.clusterMs)
    // Apply defaults again. A Job's labels default to those of its template, which the status update has just restored
    // from the old object.
    if (object.metadata.labels === undefined) kind.defaults(cloneSharedFields(object, old))
    return fieldErrors
  }
  const part = kind.subresources.find(({ name }) => name === target.subresource)?.part
  if (part !== undefined) return beforeSubresourceUpdate(kind, part, object, old, validationContext)
  kind.defaultTimestamps?.(object, ctx.clusterMs, old)
  return beforeUpdate(kind, object, old, validationContext)
}

/** Gives `object` its own copy of each top-level field that it shares with `old`. */
function cloneSharedFields(object: ApiObject, old: ApiObject): ApiObject {
  for (const name of Object.keys(object) as (keyof ApiObject)[]) {
    if (object[name] === old[name]) Object.assign(object, { [name]: cloneJson(old[name]) })
  }
  return object
}

/**
 * Returns whether a terminating object has neither finalizers nor a grace period after this update (upstream's
 * ShouldDeleteDuringUpdate).
 */
function shouldDeleteDuringUpdate({ resource }: ResourceCall, object: ApiObject, current: ApiObject): boolean {
  const { deletionTimestamp, finalizers } = object.metadata
  if (deletionTimestamp === undefined || (finalizers ?? []).length > 0) return false
  if ((current.metadata.deletionGracePeriodSeconds ?? 0) > 0) return false
  return resource.kind.termination?.blocksDeletion(object) !== true
}

export function checkNames(call: ResourceCall, object: ApiObject): void {
  const { target } = call
  const { name } = object.metadata
  if (name === undefined || name === '') {
    throw errors.badRequest(
      `the name of the object (${target.name} based on URL) was undeterminable: name must be provided`
    )
  }
  if (name !== target.name) {
    throw errors.badRequest(`the name of the object (${name}) does not match the name on the URL (${target.name})`)
  }
  checkNamespace(call, object)
}
