// Serves all requests for actors and faults except watches. These objects do not go through admission and have no managed fields.

import type { Flow } from '../../../../runtime/actor/index.js'
import { ownGroup, ownNames } from '../../../names/index.js'
import {
  applyJsonPatch,
  applyMergePatch,
  createValidators,
  errors,
  field,
  generateName,
  type Json,
  partialMetadata,
  type Schema,
  subdomainName,
  table,
  validateMetadata,
  writeJson
} from '../../../object/index.js'
import type { User } from '../../authentication/user.js'
import { requireAllowed } from '../../authorization/authorizer.js'
import type { Reply } from '../../request/call.js'
import { decodeObject, fieldValidationOf, isDryRun, parseBody } from '../../request/decoding.js'
import { bodyType, jsonType, negotiate, yamlType } from '../../request/negotiation.js'
import { formatted, shaped, statusReply } from '../../request/presentation.js'
import { checkedOptions, statedOptions } from '../../verbs/delete-options.js'
import { patchTypes } from '../../verbs/patch.js'
import { apiVersion, askMain, named, type OwnCall, selectorOf } from './asking.js'
import { tableOf } from './columns.js'
import type { OwnObject } from './protocol.js'

/** The size of a fault is limited because the main thread keeps all faults in memory. */
const faultBytesMax = 32 << 10
const encoder = new TextEncoder()

export function* answerOwn(call: OwnCall, warnings: string[]): Flow<Reply> {
  const { plural, target, query, incoming, context } = call
  const accepted = negotiate(incoming.accept, query, true)
  const reply = (value: object, status = 200): Reply => formatted(status, encoder.encode(writeJson(value)), accepted.form)
  const one = (object: OwnObject, status = 200): Reply =>
    reply(shaped(named(plural, object), accepted, tableOf(plural), context.ctx.clusterMs), status)
  const isOfOne = ['get', 'update', 'patch', 'delete'].includes(target.verb)
  if (isOfOne !== (target.name !== '')) throw errors.unknownMethod()
  if (incoming.body.length > faultBytesMax) throw errors.requestEntityTooLarge(`limit is ${faultBytesMax}`)
  switch (target.verb) {
    case 'get':
      return one(required(call, yield* find(call)))
    case 'create':
      return one(yield* write(call, 'create', decoded(call, incoming.body, incoming.contentType, warnings)), 201)
    case 'update':
      return one(yield* write(call, 'update', decoded(call, incoming.body, incoming.contentType, warnings)))
    case 'patch':
      return one(...(yield* patch(call, warnings)))
    case 'delete':
      return statusReply(
        errors.success({ group: ownGroup, resource: plural }, target.name, (yield* remove(call, target.name)).metadata.uid)
      )
  }
  const isSelected = selectorOf(call)
  const listed = yield* askMain(context, { verb: 'list', plural })
  const items = (listed.items ?? []).filter(isSelected).map(object => named(plural, object))
  if (target.verb === 'deletecollection') for (const { metadata } of items) yield* removeIfThere(call, metadata.name ?? '')
  const metadata = { resourceVersion: String(listed.revision) }
  const { shape, include, metaVersion } = accepted
  if (shape === 'table') return reply(table(tableOf(plural), items, metadata, include, context.ctx.clusterMs, metaVersion))
  if (shape === 'object') return reply({ apiVersion, kind: `${ownNames[plural].kind}List`, metadata, items })
  return reply({
    apiVersion: metaVersion,
    kind: 'PartialObjectMetadataList',
    metadata,
    items: items.map(item => partialMetadata(item, metaVersion))
  })
}

function* find({ context, plural, target }: OwnCall): Flow<OwnObject | undefined> {
  return (yield* askMain(context, { verb: 'list', plural, name: target.name })).items?.[0]
}

function required({ plural, target }: OwnCall, object: OwnObject | undefined): OwnObject {
  if (object === undefined) throw errors.notFound({ group: ownGroup, resource: plural }, target.name)
  return object
}

function* write({ context, plural, query }: OwnCall, verb: 'create' | 'update', object: OwnObject): Flow<OwnObject> {
  const how = { isDryRun: isDryRun(query.all('dryRun'), optionsOf[verb]), through: context.ctx.self }
  return (yield* askMain(context, { verb, plural, object, ...how })).items?.[0] as OwnObject
}

const optionsOf = { create: 'CreateOptions', update: 'UpdateOptions' } as const

function* remove({ context, plural, query, incoming, target }: OwnCall, name: string): Flow<OwnObject> {
  const { dryRun = [], preconditions } = checkedOptions(statedOptions(context, { ...incoming, query, target }))
  const how = { isDryRun: dryRun.length > 0, through: context.ctx.self }
  return (yield* askMain(context, { verb: 'delete', plural, object: { metadata: { ...preconditions, name } }, ...how }))
    .items?.[0] as OwnObject
}

/** Ignores NotFound, because a fault that a command created disappears as soon as it ends. */
function* removeIfThere(call: OwnCall, name: string): Flow<void> {
  try {
    yield* remove(call, name)
  } catch (error) {
    if (!(error instanceof errors.StatusError) || error.code !== 404) throw error
  }
}

/**
 * Returns the patched object and the HTTP status code. A server-side apply is treated as a merge patch, and creates the
 * object if it does not exist.
 */
function* patch(call: OwnCall, warnings: string[]): Flow<[OwnObject, number]> {
  const { context, plural, target, incoming } = call
  const type = bodyType(incoming.contentType, [patchTypes.json, patchTypes.merge, patchTypes.apply])
  const isApply = type === patchTypes.apply
  const found = yield* find(call)
  if (found === undefined && isApply) {
    yield* requireAllowed(context.authorization, incoming.user as User, { ...target, verb: 'create' })
    return [yield* write(call, 'create', decoded(call, incoming.body, yamlType, warnings)), 201]
  }
  // A fault's status can change at any time, so the `resourceVersion` is a precondition only if the patch specifies it.
  const { resourceVersion: _, ...metadata } = required(call, found).metadata
  const before = named(plural, { ...found, metadata, ...(isApply && { spec: {} }) }) as unknown as Json
  const { value } = parseBody(incoming.body, isApply ? yamlType : jsonType, ownNames[plural].kind)
  const patched = (type === patchTypes.json ? applyJsonPatch : applyMergePatch)(before, value as Json)
  if (!patched.ok) throw patched.error
  const body = encoder.encode(writeJson(patched.value))
  if (body.length > faultBytesMax) throw errors.requestEntityTooLarge(`limit is ${faultBytesMax}`)
  return [yield* write(call, 'update', decoded(call, body, jsonType, warnings)), 200]
}

const anything: Schema = { type: 'object', preserveUnknownFields: true }
/** This schema accepts any spec. The main thread validates the spec against the fault catalogue. */
const faultSchema: Schema = {
  type: 'object',
  properties: {
    apiVersion: { type: 'string' },
    kind: { type: 'string' },
    metadata: { ref: 'io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta' },
    spec: anything,
    status: anything
  }
}

function decoded(
  { context, query, target, incoming }: OwnCall,
  body: Uint8Array,
  contentType: string | undefined,
  warnings: string[]
): OwnObject {
  const { kind } = ownNames.faults
  const validators = createValidators({ get: name => (name === kind ? faultSchema : context.schemas.get(name)) })
  const expected = { apiVersion, kind, schemaName: kind, isCustom: true }
  const validation = fieldValidationOf(query, 'CreateOptions')
  const object = decodeObject(body, contentType, expected, validation, { ...context.decoders, get: name => validators.get(name) }, warnings)
  incoming.audited?.asksWith(object)
  const { metadata } = object
  if (!metadata.name && metadata.generateName) metadata.name = generateName(metadata.generateName, () => context.ctx.random())
  if (target.name !== '' && metadata.name !== target.name)
    throw errors.badRequest(`the name of the object (${metadata.name ?? ''}) does not match the name on the URL (${target.name})`)
  delete metadata.namespace // The namespace is ignored, as for every cluster-scoped kind.
  const ties = (['finalizers', 'ownerReferences'] as const).filter(name => metadata[name]?.length)
  const faults = [
    ...validateMetadata(metadata, { namespaced: false, nameFaults: subdomainName }),
    ...ties.map(name => field.forbidden(`metadata.${name}`, 'a fault ends by its time, or when it is deleted or healed'))
  ]
  if (faults.length > 0) throw errors.invalid({ group: ownGroup, kind }, metadata.name ?? '', faults)
  return object
}
