// Handles POST requests that create an object.

import type { Flow } from '../../../runtime/actor/index.js'
import { beforeCreate, customResourceDefinitionKind, dropGatedFields, warningsOf, wipeSystemFields } from '../../kinds/index.js'
import { type ApiObject, cloneJson, errors, type StatusError, withLabelWording } from '../../object/index.js'
import { dropDoubleOwners } from '../admission/metadata.js'
import type { Admission } from '../admission/plugin.js'
import { attributeNew } from '../apply/fields.js'
import { awaitJudged } from '../crd/crd-reconciler.js'
import { type Call, type Reply, warn } from '../request/call.js'
import { learn, storedAs } from '../request/conversion.js'
import { decodeObject, type Expected, expectedOf, fieldValidationOf, isDryRun } from '../request/decoding.js'
import { keyOf } from '../resources/catalogue.js'
import { makeUid } from '../resources/uid.js'
import { Entry } from '../storage/watch-cache/entry.js'
import { readEntry } from './change.js'
import { entryReply } from './reading.js'
import type { Registry } from './registry.js'
import { isTooLarge, tellRefused, write } from './writing.js'

/** The number of attempts to generate a name that is not taken, as upstream. */
const generatedNameTries = 8
/** The number of attempts to allocate a value, such as an IP address, that concurrent requests may also pick. */
const roundsMax = 16

export function* create(registry: Registry, call: Call): Flow<Reply> {
  const { resource, target, query } = call
  const dryRun = isDryRun(query.all('dryRun'), 'CreateOptions')
  const validation = fieldValidationOf(query, 'CreateOptions')
  if (target.name !== '') throw errors.methodNotAllowed(resource.groupResource, 'create')
  const object = decodeObject(call.body, call.contentType, expectedOf(resource.kind), validation, registry.decoders, call.warnings)
  call.record?.names(object.metadata.name, object.metadata.generateName)
  wipeSystemFields(object)
  placeNew(call, object)
  resource.kind.defaults(object)
  resource.kind.stamp?.(object, registry.ctx.clusterMs)
  call.audited?.asksWith(object)
  dropDoubleOwners(call, object)
  attributeNew(registry, call, object)
  return yield* createObject(registry, call, object, dryRun)
}

/**
 * Decodes an object posted to a subresource, such as an Eviction, and runs mutating admission. The caller must run
 * validating admission.
 */
export function* receive(registry: Registry, call: Call, expected: Expected, prepare: (object: ApiObject) => void): Flow<Admission> {
  const dryRun = isDryRun(call.query.all('dryRun'), 'CreateOptions')
  const validation = fieldValidationOf(call.query, 'CreateOptions')
  const object = decodeObject(call.body, call.contentType, expected, validation, registry.decoders, call.warnings)
  placeNew(call, object)
  prepare(object)
  call.audited?.asksWith(object)
  attributeNew(registry, call, object, expected)
  const admission: Admission = { operation: 'CREATE', call, object, old: undefined, dryRun }
  yield* registry.admission.admit(admission)
  return admission
}

function placeNew(call: Call, object: ApiObject): void {
  if (call.resource.kind.namespaced && call.target.namespace === '')
    throw errors.badRequest('an empty namespace may not be set during creation')
  checkNamespace(call, object)
}

/** Expects the namespace, defaults and managed fields to be set. Used for POST, and when a PUT or an apply finds no object. */
export function* createObject(registry: Registry, call: Call, object: ApiObject, dryRun: boolean): Flow<Reply> {
  yield* registry.admission.admit({ operation: 'CREATE', call, object, old: undefined, dryRun })
  placeNew(call, object) // Check the namespace again, because a webhook may have changed it.
  dropGatedFields(registry.schemas, registry.gates, call.resource.kind, object, undefined, registry.later.noteGate)
  const isGenerated = !object.metadata.name && !!object.metadata.generateName
  for (let tries = 1; ; tries++) {
    const candidate = isGenerated ? cloneJson(object) : object
    const made = yield* tryCreate(registry, call, candidate, dryRun)
    if ('reply' in made) {
      if (call.resource.kind.schemaName === customResourceDefinitionKind.schemaName && !dryRun) yield* awaitJudged(registry)
      return made.reply
    }
    if (!isGenerated || tries >= generatedNameTries) throw nameTaken(call, candidate, made.taken)
  }
}

/** Either the response, or `taken` if an object with that name already exists. */
type Made = { readonly reply: Reply } | { readonly taken: Entry | undefined }

function* tryCreate(registry: Registry, call: Call, object: ApiObject, dryRun: boolean): Flow<Made> {
  const { resource, target, cacher } = call
  const { ctx } = registry
  const version = versionOf(object)
  const admission: Admission = { operation: 'CREATE', call, object, old: undefined, dryRun }
  warn(call, resource.kind.sentWarnings?.(object) ?? [])
  const faults = beforeCreate(resource.kind, object, {
    namespace: target.namespace,
    nowMs: ctx.clusterMs,
    uid: makeUid(ctx),
    random: () => ctx.random()
  })
  const name = object.metadata.name ?? ''
  if (faults.length > 0) throw errors.invalid(resource.groupKind, name, withLabelWording(faults, registry.gates))
  warn(call, warningsOf(resource.kind, object, undefined))
  const key = keyOf(resource, target.namespace, name)
  for (let round = 1; ; round++) {
    const allocated = yield* registry.admission.allocate(admission)
    // Validate again after each allocation, so that admission sees the address that will be stored.
    if (round === 1 || allocated !== admission) yield* registry.admission.validate(allocated)
    if (version > 0 && target.verb === 'create' && !dryRun) throw versionSet()
    // The object exists, even though it cannot be decrypted.
    if (registry.transformer.faultOf(key) !== undefined) return { taken: undefined }
    const { object: attempt = object, txnParts } = yield* registry.admission.collectTxnParts(allocated)
    const stored = cacher.format.encode(yield* storedAs(registry, resource, attempt))
    if (dryRun) {
      const taken = yield* readEntry(registry, call, key)
      if (taken !== undefined) return { taken }
      // As upstream, a dry run returns the resource version that the client sent.
      const entry = version > 0 ? cacher.format.decode(key, stored, version) : new Entry(cacher.format, key, stored, 0)
      return { reply: created(registry, call, attempt, entry) }
    }
    const written = yield* write(registry, call, { key, expected: 0, value: stored, txnParts })
    if (isTooLarge(call, written, object)) continue
    if (written.ok) return { reply: created(registry, call, attempt, cacher.format.decode(key, stored, written.revision)) }
    const { current } = written
    if (current !== undefined) return { taken: cacher.format.decode(key, current.value, current.modRevision) }
    tellRefused(txnParts, written.inspected, round >= roundsMax)
    if (round >= roundsMax) throw errors.serverTimeout(resource.groupResource, 'create')
  }
}

function created(registry: Registry, call: Call, object: ApiObject, entry: Entry | undefined): Reply {
  if (entry === undefined) throw errors.internalError('an object just written cannot be read')
  learn(call.resource, entry, object)
  return entryReply(registry, call, entry, 201)
}

/** Returns the resource version that the client set on a new object, or 0 if it is missing or invalid. */
const versionOf = ({ metadata: { resourceVersion = '' } }: ApiObject): number =>
  /^\d{1,15}$/.test(resourceVersion) ? Number(resourceVersion) : 0

// Upstream's storage returns a plain error here rather than a Status, which becomes a 500 without a reason (ErrorToAPIStatus).
const versionSet = (): StatusError => errors.unclassified('resourceVersion should not be set on objects to be created')

/**
 * If `generateName` is set, the error says that no unique name could be generated, even if `name` is set too
 * (upstream's CheckGeneratedNameError).
 */
function nameTaken({ resource: { groupResource } }: Call, { metadata }: ApiObject, taken: Entry | undefined): StatusError {
  const name = metadata.name ?? ''
  const error = metadata.generateName ? errors.generateNameConflict(groupResource, name) : errors.alreadyExists(groupResource, name)
  const { status } = error
  if (taken?.object().metadata.deletionTimestamp !== undefined) status.message = `object is being deleted: ${status.message}`
  return error
}

export function checkNamespace({ target, resource }: Call, object: ApiObject): void {
  const { namespace } = object.metadata
  if (!resource.kind.namespaced) delete object.metadata.namespace
  else if (namespace === undefined || namespace === '') object.metadata.namespace = target.namespace
  else if (namespace !== target.namespace) {
    throw errors.badRequest('the namespace of the provided object does not match the namespace sent on the request')
  }
}
