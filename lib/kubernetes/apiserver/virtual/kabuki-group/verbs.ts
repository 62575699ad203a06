// Serves all requests for actors and faults except watches. These objects do not go through admission and have no
// managed fields.

import type { Flow } from '../../../../runtime/actor/index.js'
import { kabukiGroup, kabukiResourceNames } from '../../../names/index.js'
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
import { bodyType, jsonType, negotiate, yamlType } from '../../request/content-negotiation.js'
import { decodeObject, fieldValidationOf, isDryRun, parseBody } from '../../request/decoding.js'
import type { HttpReply } from '../../request/resource-request-and-response.js'
import { formatReply, statusReply, toAcceptedShape } from '../../request/serializer.js'
import { parseDeleteOptions, validateDeleteOptions } from '../../verbs/delete-options.js'
import { patchTypes } from '../../verbs/patch.js'
import { withActivity } from './activity.js'
import { tableOf } from './columns.js'
import {
  apiVersion,
  askMainThread,
  type KabukiApiCall,
  selectorOf,
  withTypeMeta
} from './forward-request-to-main-thread.js'
import type { KabukiObject } from './protocol.js'

/** The size of a fault is limited because the main thread keeps all faults in memory. */
const faultBytesMax = 32 << 10
const encoder = new TextEncoder()

export function* serveKabukiApi(call: KabukiApiCall, warnings: string[]): Flow<HttpReply> {
  const { plural, target, query, incoming, context } = call
  const accepted = negotiate(incoming.accept, query, true)
  const reply = (value: object, status = 200): HttpReply =>
    formatReply(status, encoder.encode(writeJson(value)), accepted.form)
  const objectReply = (object: KabukiObject, status = 200): HttpReply =>
    reply(toAcceptedShape(withTypeMeta(plural, object), accepted, tableOf(plural), context.ctx.clusterMs), status)
  const needsName = ['get', 'update', 'patch', 'delete'].includes(target.verb)
  if (needsName !== (target.name !== '')) throw errors.unknownMethod()
  if (incoming.body.length > faultBytesMax) throw errors.requestEntityTooLarge(`limit is ${faultBytesMax}`)
  switch (target.verb) {
    case 'get':
      return objectReply(requireFound(call, yield* find(call, plural === 'actors' && accepted.shape === 'object')))
    case 'create':
      return objectReply(
        yield* write(call, 'create', decodeFault(call, incoming.body, incoming.contentType, warnings)),
        201
      )
    case 'update':
      return objectReply(yield* write(call, 'update', decodeFault(call, incoming.body, incoming.contentType, warnings)))
    case 'patch':
      return objectReply(...(yield* patch(call, warnings)))
    case 'delete':
      return statusReply(
        errors.success(
          { group: kabukiGroup, resource: plural },
          target.name,
          (yield* remove(call, target.name)).metadata.uid
        )
      )
  }
  const isSelected = selectorOf(call)
  const listed = yield* askMainThread(context, { verb: 'list', plural })
  const items = (listed.items ?? []).filter(isSelected).map(object => withTypeMeta(plural, object))
  if (target.verb === 'deletecollection')
    for (const { metadata } of items) yield* removeIfExists(call, metadata.name ?? '')
  const metadata = { resourceVersion: String(listed.revision) }
  const { shape, include, metaVersion } = accepted
  if (shape === 'table')
    return reply(table(tableOf(plural), items, metadata, include, context.ctx.clusterMs, metaVersion))
  if (shape === 'object') return reply({ apiVersion, kind: `${kabukiResourceNames[plural].kind}List`, metadata, items })
  return reply({
    apiVersion: metaVersion,
    kind: 'PartialObjectMetadataList',
    metadata,
    items: items.map(item => partialMetadata(item, metaVersion))
  })
}

function* find({ context, plural, target }: KabukiApiCall, inspects = false): Flow<KabukiObject | undefined> {
  const { items = [], inspection } = yield* askMainThread(context, {
    verb: 'list',
    plural,
    name: target.name,
    inspects
  })
  const [object] = items
  return object === undefined || inspection === undefined ? object : withActivity(context, object, inspection)
}

function requireFound({ plural, target }: KabukiApiCall, object: KabukiObject | undefined): KabukiObject {
  if (object === undefined) throw errors.notFound({ group: kabukiGroup, resource: plural }, target.name)
  return object
}

function* write(
  { context, plural, query }: KabukiApiCall,
  verb: 'create' | 'update',
  object: KabukiObject
): Flow<KabukiObject> {
  const writeOptions = { isDryRun: isDryRun(query.all('dryRun'), optionsKindByVerb[verb]), through: context.ctx.self }
  return (yield* askMainThread(context, { verb, plural, object, ...writeOptions })).items?.[0] as KabukiObject
}

const optionsKindByVerb = { create: 'CreateOptions', update: 'UpdateOptions' } as const

function* remove({ context, plural, query, incoming, target }: KabukiApiCall, name: string): Flow<KabukiObject> {
  const { dryRun = [], preconditions } = validateDeleteOptions(
    parseDeleteOptions(context, { ...incoming, query, target })
  )
  const writeOptions = { isDryRun: dryRun.length > 0, through: context.ctx.self }
  return (yield* askMainThread(context, {
    verb: 'delete',
    plural,
    object: { metadata: { ...preconditions, name } },
    ...writeOptions
  })).items?.[0] as KabukiObject
}

/** Ignores NotFound, because a fault that a CLI command created disappears as soon as the fault ends. */
function* removeIfExists(call: KabukiApiCall, name: string): Flow<void> {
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
function* patch(call: KabukiApiCall, warnings: string[]): Flow<[KabukiObject, number]> {
  const { context, plural, target, incoming } = call
  const type = bodyType(incoming.contentType, [patchTypes.json, patchTypes.merge, patchTypes.apply])
  const isApply = type === patchTypes.apply
  const found = yield* find(call)
  if (found === undefined && isApply) {
    yield* requireAllowed(context.authorization, incoming.user as User, { ...target, verb: 'create' })
    return [yield* write(call, 'create', decodeFault(call, incoming.body, yamlType, warnings)), 201]
  }
  // A fault's status can change at any time, so the `resourceVersion` is a precondition only if the patch specifies it.
  const { resourceVersion: _, ...metadata } = requireFound(call, found).metadata
  const before = withTypeMeta(plural, { ...found, metadata, ...(isApply && { spec: {} }) }) as unknown as Json
  const { value } = parseBody(incoming.body, isApply ? yamlType : jsonType, kabukiResourceNames[plural].kind)
  const patched = (type === patchTypes.json ? applyJsonPatch : applyMergePatch)(before, value as Json)
  if (!patched.ok) throw patched.error
  const body = encoder.encode(writeJson(patched.value))
  if (body.length > faultBytesMax) throw errors.requestEntityTooLarge(`limit is ${faultBytesMax}`)
  return [yield* write(call, 'update', decodeFault(call, body, jsonType, warnings)), 200]
}

const anyObjectSchema: Schema = { type: 'object', preserveUnknownFields: true }
/** This schema accepts any spec. The main thread validates the spec against the fault catalogue. */
const faultSchema: Schema = {
  type: 'object',
  properties: {
    apiVersion: { type: 'string' },
    kind: { type: 'string' },
    metadata: { ref: 'io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta' },
    spec: anyObjectSchema,
    status: anyObjectSchema
  }
}

function decodeFault(
  { context, query, target, incoming }: KabukiApiCall,
  body: Uint8Array,
  contentType: string | undefined,
  warnings: string[]
): KabukiObject {
  const { kind } = kabukiResourceNames.faults
  const validators = createValidators({ get: name => (name === kind ? faultSchema : context.schemas.get(name)) })
  const expected = { apiVersion, kind, schemaName: kind, isCustom: true }
  const validation = fieldValidationOf(query, 'CreateOptions')
  const object = decodeObject(
    body,
    contentType,
    expected,
    validation,
    { ...context.decoders, get: name => validators.get(name) },
    warnings
  )
  incoming.auditRecord?.recordRequestObject(object)
  const { metadata } = object
  if (!metadata.name && metadata.generateName)
    metadata.name = generateName(metadata.generateName, () => context.ctx.random())
  if (target.name !== '' && metadata.name !== target.name)
    throw errors.badRequest(
      `the name of the object (${metadata.name ?? ''}) does not match the name on the URL (${target.name})`
    )
  delete metadata.namespace // The namespace is ignored, as for every cluster-scoped kind.
  const forbiddenFields = (['finalizers', 'ownerReferences'] as const).filter(name => metadata[name]?.length)
  const fieldErrors = [
    ...validateMetadata(metadata, { namespaced: false, nameErrors: subdomainName }),
    ...forbiddenFields.map(name =>
      field.forbidden(`metadata.${name}`, 'a fault ends by its time, or when it is deleted or healed')
    )
  ]
  if (fieldErrors.length > 0) throw errors.invalid({ group: kabukiGroup, kind }, metadata.name ?? '', fieldErrors)
  return object
}
