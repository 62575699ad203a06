// Serves the scale subresource, which exposes only an object's replica count as an autoscaling/v1 Scale.

import type { Flow } from '../../../runtime/actor/index.js'
import { type Scale, scaleTable, toScale, validateScale } from '../../kinds/index.js'
import { type ApiObject, cloneJson, errors, field } from '../../object/index.js'
import type { Admission } from '../admission/plugin.js'
import { setEntries, trackFieldsOnUpdate } from '../apply/field-ownership.js'
import { entriesOfParent, entriesOfScale } from '../apply/scale-managed-fields.js'
import { isApply } from '../request/content-negotiation.js'
import { convertEntries, objectInVersion } from '../request/conversion.js'
import { decodeObject, type ExpectedType, fieldValidationOf, isDryRun } from '../request/decoding.js'
import { addWarnings, type HttpReply, type ResourceCall } from '../request/resource-request-and-response.js'
import { formatReply, toAcceptedShape } from '../request/serializer.js'
import { Applier } from '../verbs/apply.js'
import { getEntry } from '../verbs/get-entry.js'
import { guaranteedUpdate, preconditionFailure } from '../verbs/guaranteed-update.js'
import type { Registry } from '../verbs/handler-dependencies.js'
import { createPatchFunction } from '../verbs/patch.js'
import { checkNames, checkUid, decideAdmittedUpdate } from '../verbs/update.js'

const expected: ExpectedType = {
  apiVersion: 'autoscaling/v1',
  kind: 'Scale',
  schemaName: 'io.k8s.api.autoscaling.v1.Scale'
}

export function scale(registry: Registry, call: ResourceCall): Flow<HttpReply> {
  if (call.target.verb === 'get') return getScale(registry, call)
  return call.target.verb === 'update' ? updateScale(registry, call) : patchScale(registry, call)
}

function* getScale(registry: Registry, call: ResourceCall): Flow<HttpReply> {
  const entry = yield* getEntry(registry, call, call.query.get('resourceVersion'))
  if (entry === undefined) throw errors.notFound(call.resource.groupResource, call.target.name)
  const { scale: mapping } = call.resource.kind
  yield* convertEntries(registry, call.resource, [entry])
  const object = objectInVersion(call.resource, entry)
  if (mapping?.path !== undefined && mapping.specReplicas(object) === undefined) {
    throw errors.internalError(`the spec replicas field ${field.quote(`.${mapping.path.join('.')}`)} does not exist`)
  }
  return scaleReply(registry, call, object)
}

function* updateScale(registry: Registry, call: ResourceCall): Flow<HttpReply> {
  const validation = fieldValidationOf(call.query, 'UpdateOptions')
  const sent = decodeObject(call.body, call.contentType, expected, validation, registry.decoders, call.warnings)
  checkNames(call, sent)
  call.auditRecord?.recordRequestObject(sent)
  return yield* changeScale(registry, call, 'UpdateOptions', function* (live) {
    checkUid(call, sent, live)
    const desired = cloneJson(sent)
    yield* trackFieldsOnUpdate(registry, call, desired, live, expected)
    return desired
  })
}

function* patchScale(registry: Registry, call: ResourceCall): Flow<HttpReply> {
  if (isApply(call)) {
    const applier = new Applier(registry, call, expected)
    return yield* changeScale(registry, call, 'PatchOptions', live => applier.applyTo(live))
  }
  const applyPatch = createPatchFunction(registry, call, expected)
  return yield* changeScale(registry, call, 'PatchOptions', function* (live) {
    const warnings = new Set<string>()
    const desired = applyPatch(live, warnings)
    addWarnings(call, [...warnings])
    yield* trackFieldsOnUpdate(registry, call, desired, live, expected)
    return desired
  })
}

/**
 * `computeDesired` receives the current Scale, with the managed fields entries that own the replica count. It returns
 * the desired Scale with updated entries.
 */
function* changeScale(
  registry: Registry,
  call: ResourceCall,
  optionsKind: string,
  computeDesired: (live: ApiObject) => Flow<ApiObject>
): Flow<HttpReply> {
  const { resource, target } = call
  const dryRun = isDryRun(call.query.all('dryRun'), optionsKind)
  const path = resource.kind.scale?.path
  const changed = yield* guaranteedUpdate(registry, call, dryRun, function* (found) {
    const { object: current, revision } = found
    const { managedFields = [] } = current.metadata
    const live = scaleOf(call, current)
    setEntries(live, entriesOfScale(managedFields, path))
    const desired = (yield* computeDesired(live)) as Scale
    checkNames(call, desired)
    const scaleAdmission: Admission = { operation: 'UPDATE', call, object: desired, old: live, dryRun }
    yield* registry.admission.admit(scaleAdmission)
    const replicas = desired.spec?.replicas ?? 0
    // A custom object is validated by its own schema instead.
    const fieldErrors = resource.kind.schema === undefined ? validateScale(desired, registry.gates) : []
    if (fieldErrors.length > 0) throw errors.invalid({ group: 'autoscaling', kind: 'Scale' }, target.name, fieldErrors)
    const preconditionError =
      resource.kind.schema === undefined && preconditionFailure(found, desired.metadata.uid || undefined, undefined)
    if (preconditionError)
      throw errors.conflict(
        { ...resource.groupResource, resource: `${resource.kind.plural}/scale` },
        target.name,
        preconditionError
      )
    const object = cloneJson(current)
    object.metadata.resourceVersion = desired.metadata.resourceVersion || String(revision)
    resource.kind.scale?.setReplicas(object, replicas)
    setEntries(object, entriesOfParent(managedFields, desired.metadata.managedFields ?? [], resource.apiVersion, path))
    // The whole parent object is updated, but admission sees only its Scale.
    const parentAdmission = {
      ...scaleAdmission,
      call: { ...call, target: { ...target, subresource: '' } },
      object,
      old: cloneJson(current)
    }
    const validate = (): Flow<void> =>
      registry.admission.validate({ ...scaleAdmission, object: scaleOf(call, object), old: scaleOf(call, current) })
    return yield* decideAdmittedUpdate(registry, parentAdmission, found, validate)
  })
  if (changed === undefined) throw errors.notFound(resource.groupResource, target.name)
  yield* convertEntries(registry, resource, [changed.entry])
  return scaleReply(registry, call, objectInVersion(resource, changed.entry))
}

function scaleReply({ ctx }: Registry, call: ResourceCall, object: ApiObject): HttpReply {
  const body = toAcceptedShape(scaleOf(call, object), call.accepted, scaleTable, ctx.clusterMs)
  return formatReply(200, new TextEncoder().encode(JSON.stringify(body)), call.accepted.form)
}

function scaleOf({ resource, target }: ResourceCall, object: ApiObject): Scale {
  const scale = toScale(resource.kind, object)
  if (scale === undefined) throw errors.notFound(resource.groupResource, target.name)
  const { spec, status } = scale
  // Go omits a zero `spec.replicas` and an empty selector.
  return {
    ...scale,
    spec: spec?.replicas ? spec : {},
    status: status?.selector ? status : { replicas: status?.replicas ?? 0 }
  }
}
