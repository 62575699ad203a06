// Handles PUT requests for an object, its status, or a namespace's finalizers. Patch, apply and the other kinds of
// update share the logic in this file.

import type { Flow } from '../../../runtime/actor/index.js'
import { beforePartUpdate, beforeStatusUpdate, beforeUpdate, dropGatedFields, type Judgement, warningsOf } from '../../kinds/index.js'
import {
  type ApiObject,
  cloneJson,
  errors,
  type FieldError,
  field,
  keepTimes,
  StatusError,
  shallowCopy,
  withLabelWording,
  withSpellingOf
} from '../../object/index.js'
import { dropDoubleOwners } from '../admission/metadata.js'
import type { Admission } from '../admission/plugin.js'
import { attribute, attributeNew } from '../apply/fields.js'
import { decide, denialOf } from '../authorization/authorizer.js'
import { type Call, type Reply, warn } from '../request/call.js'
import { decodeObject, expectedOf, fieldValidationOf, isDryRun } from '../request/decoding.js'
import { keyOf } from '../resources/catalogue.js'
import { change, type Decision, type Found } from './change.js'
import { checkNamespace, createObject } from './create.js'
import { entryReply } from './reading.js'
import type { Registry } from './registry.js'

export function* update(registry: Registry, call: Call): Flow<Reply> {
  const { resource, query } = call
  const dryRun = isDryRun(query.all('dryRun'), 'UpdateOptions')
  const validation = fieldValidationOf(query, 'UpdateOptions')
  const object = decodeObject(call.body, call.contentType, expectedOf(resource.kind), validation, registry.decoders, call.warnings)
  checkNames(call, object)
  resource.kind.defaults(object)
  resource.kind.stamp?.(object, registry.ctx.clusterMs)
  call.audited?.asksWith(object)
  dropDoubleOwners(call, object)
  function* replace(found: Found): Flow<Decision> {
    checkUid(call, object, found.object)
    const made = cloneJson(object)
    yield* attribute(registry, call, made, found.object)
    return yield* decideUpdate(registry, call, made, found)
  }
  // biome-ignore lint/correctness/useYield: who makes an object may wait; this need not.
  function* create(): Flow<ApiObject> {
    checkUid(call, object, undefined)
    const made = cloneJson(object)
    attributeNew(registry, call, made)
    return made
  }
  return yield* changeOrCreate(registry, call, dryRun, { change: replace, ...(resource.kind.allowCreateOnUpdate && { create }) })
}

export interface Wish {
  readonly change: (found: Found) => Flow<Decision>
  /** If this is absent, the object must already exist. */
  readonly create?: () => Flow<ApiObject>
}

/** If several requests create the same object at once, the first creates it and the others update it. */
export function* changeOrCreate(registry: Registry, call: Call, dryRun: boolean, wish: Wish): Flow<Reply> {
  const { resource, target } = call
  for (let round = 1; ; round++) {
    const changed = yield* change(registry, call, dryRun, wish.change)
    if (changed !== undefined) return entryReply(registry, call, changed.entry)
    if (wish.create === undefined || target.subresource !== '') throw errors.notFound(resource.groupResource, target.name)
    const object = yield* wish.create()
    yield* requireCreate(registry, call)
    try {
      return yield* createObject(registry, call, object, dryRun)
    } catch (error) {
      if (!(error instanceof StatusError) || error.reason !== 'AlreadyExists' || round >= roundsMax) throw error
    }
  }
}

/** Requires the `create` permission, so that a user who may only update cannot create objects through an update. */
function* requireCreate(registry: Registry, { user, target, record }: Call): Flow<void> {
  const { group, resource, namespace, name } = target
  const right = { verb: 'create', group, resource, subresource: '', namespace, name }
  const verdict = yield* decide(registry.authorization, user, right)
  if (verdict.decision === 'allow') return
  record?.lacks(right)
  throw denialOf(user, right, verdict)
}

/** Limits the retries when other clients keep creating the object before our create and deleting it before our update. */
const roundsMax = 8

/**
 * Runs admission and validation for an update, and decides what to write. `object` is the desired state including its
 * managed fields, and is modified in place. `found` is not modified.
 */
export function* decideUpdate(registry: Registry, call: Call, object: ApiObject, found: Found): Flow<Decision> {
  const admission: Admission = { operation: 'UPDATE', call, object, old: shallowCopy(found.object), dryRun: found.dryRun }
  yield* registry.admission.admit(admission)
  return yield* decideAdmitted(registry, admission, found, allocated => registry.admission.validate(allocated))
}

/**
 * Continues an update after mutating admission. `judge` runs validating admission, which may see the object in another
 * form, such as a Scale.
 */
export function* decideAdmitted(
  registry: Registry,
  admission: Admission,
  found: Found,
  judge: (made: Admission) => Flow<void>
): Flow<Decision> {
  const { call } = admission
  const { resource, target } = call
  const [object, old] = [admission.object as ApiObject, admission.old as ApiObject]
  // Stored objects include zero values. Add them to both objects, so that omitting one does not count as a change.
  for (const one of [object, old]) Object.assign(one, resource.withZeros(one, false))
  checkVersion(call, object, found)
  checkNamespace(call, object) // Check the namespace again, because a webhook may have changed it.
  const faults = prepare(registry, call, object, old)
  if (faults.length > 0) throw errors.invalid(resource.groupKind, target.name, withLabelWording(faults, registry.gates))
  if (target.subresource === '') warn(call, warningsOf(resource.kind, object, old))
  else if (target.subresource === 'status') warn(call, resource.kind.statusWarnings?.(object) ?? [])
  keepTimes(object, found.object)
  const allocated = yield* registry.admission.allocate(admission)
  yield* judge(allocated)
  if (isGoneAfter(call, object, found.object)) return yield* removal(registry, call, object, found)
  const { object: written = object, txnParts } = yield* registry.admission.collectTxnParts(allocated)
  return { kind: 'store', object: written, txnParts }
}

/** Returns the decision to remove the object. `shown` is its final state, for the response. */
export function* removal(registry: Registry, call: Call, shown: ApiObject | undefined, { object: old, dryRun }: Found): Flow<Decision> {
  const whole = call.target.subresource === '' ? call : { ...call, target: { ...call.target, subresource: '' } }
  const { txnParts } = yield* registry.admission.collectTxnParts({ operation: 'DELETE', call: whole, object: undefined, old, dryRun })
  return { kind: 'remove', shown, txnParts }
}

/** In a PUT, the UID is a precondition. In a patch, it is an immutable field. */
export function checkUid({ resource, target }: Call, { metadata: { uid } }: ApiObject, current: ApiObject | undefined): void {
  if (uid === undefined || uid === '' || uid === current?.metadata.uid) return
  const seen = `UID in precondition: ${uid}, UID in object meta: ${current?.metadata.uid ?? ''}`
  const key = keyOf(resource, target.namespace, target.name)
  const why = `StorageError: invalid object, Code: 4, Key: ${key}, ResourceVersion: 0, AdditionalErrorMsg: Precondition failed: ${seen}`
  throw errors.conflict(resource.groupResource, target.name, why)
}

function checkVersion({ resource, target }: Call, { metadata: meta }: ApiObject, { revision }: Found): void {
  const expected = meta.resourceVersion ?? ''
  if (expected === '' || expected === '0') {
    if (!resource.kind.allowUnconditionalUpdate) {
      const fault = field.invalid('metadata.resourceVersion', 0, 'must be specified for an update')
      // Upstream's error names the resource here, not the kind.
      const { group, resource: kind } = resource.groupResource
      throw errors.invalid({ group, kind }, target.name, [fault])
    }
    meta.resourceVersion = String(revision)
  } else if (expected !== String(revision)) throw errors.conflict(resource.groupResource, target.name)
}

function prepare(
  { ctx, schemas, gates, later }: Registry,
  { resource, target }: Call,
  object: ApiObject,
  old: ApiObject
): readonly FieldError[] {
  const { kind } = resource
  const judgement: Judgement = {
    gates: dropGatedFields(schemas, gates, kind, object, old, later.noteGate),
    comparable: (stored, made) => (kind.schema === undefined ? withSpellingOf(schemas, kind.schemaName, stored, made) : stored)
  }
  if (target.subresource === 'status') {
    const faults = beforeStatusUpdate(kind, object, old, ctx.clusterMs)
    // Apply defaults again. A Job's labels default to those of its template, which the status update has just restored
    // from the old object.
    if (object.metadata.labels === undefined) kind.defaults(unshared(object, old))
    return faults
  }
  const part = kind.subresources.find(({ name }) => name === target.subresource)?.part
  if (part !== undefined) return beforePartUpdate(kind, part, object, old, judgement)
  kind.stamp?.(object, ctx.clusterMs, old)
  return beforeUpdate(kind, object, old, judgement)
}

/** Gives `object` its own copy of each top-level field that it shares with `old`. */
function unshared(object: ApiObject, old: ApiObject): ApiObject {
  for (const name of Object.keys(object) as (keyof ApiObject)[]) {
    if (object[name] === old[name]) Object.assign(object, { [name]: cloneJson(old[name]) })
  }
  return object
}

/**
 * Returns whether a terminating object has neither finalizers nor a grace period after this update (upstream's
 * ShouldDeleteDuringUpdate).
 */
function isGoneAfter({ resource }: Call, object: ApiObject, current: ApiObject): boolean {
  const { deletionTimestamp, finalizers } = object.metadata
  if (deletionTimestamp === undefined || (finalizers ?? []).length > 0) return false
  if ((current.metadata.deletionGracePeriodSeconds ?? 0) > 0) return false
  return resource.kind.ending?.isHeld(object) !== true
}

export function checkNames(call: Call, object: ApiObject): void {
  const { target } = call
  const { name } = object.metadata
  if (name === undefined || name === '') {
    throw errors.badRequest(`the name of the object (${target.name} based on URL) was undeterminable: name must be provided`)
  }
  if (name !== target.name) {
    throw errors.badRequest(`the name of the object (${name}) does not match the name on the URL (${target.name})`)
  }
  checkNamespace(call, object)
}
