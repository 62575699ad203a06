// Serves the scale subresource, which exposes only an object's replica count as an autoscaling/v1 Scale.

import type { Flow } from '../../../runtime/actor/index.js'
import { type Scale, scaleTable, toScale, validateScale } from '../../kinds/index.js'
import { type ApiObject, cloneJson, errors, field } from '../../object/index.js'
import type { Admission } from '../admission/plugin.js'
import { attribute, setEntries } from '../apply/fields.js'
import { entriesOfParent, entriesOfScale } from '../apply/scale-entries.js'
import { type Call, type Reply, warn } from '../request/call.js'
import { entryAs, prepare } from '../request/conversion.js'
import { decodeObject, type Expected, fieldValidationOf, isDryRun } from '../request/decoding.js'
import { isApply } from '../request/negotiation.js'
import { formatted, shaped } from '../request/presentation.js'
import { keyOf } from '../resources/catalogue.js'
import { Applier } from '../verbs/apply.js'
import { change, preconditionFault } from '../verbs/change.js'
import { patchOf } from '../verbs/patch.js'
import type { Registry } from '../verbs/registry.js'
import { awaitRevision } from '../verbs/revision.js'
import { checkNames, checkUid, decideAdmitted } from '../verbs/update.js'

const expected: Expected = { apiVersion: 'autoscaling/v1', kind: 'Scale', schemaName: 'io.k8s.api.autoscaling.v1.Scale' }

export function scale(registry: Registry, call: Call): Flow<Reply> {
  if (call.target.verb === 'get') return getScale(registry, call)
  return call.target.verb === 'update' ? updateScale(registry, call) : patchScale(registry, call)
}

function* getScale(registry: Registry, call: Call): Flow<Reply> {
  yield* awaitRevision(registry, call.query.get('resourceVersion'), call.deadlineMs)
  const entry = call.cacher.get(keyOf(call.resource, call.target.namespace, call.target.name))
  if (entry === undefined) throw errors.notFound(call.resource.groupResource, call.target.name)
  const { scale: mapping } = call.resource.kind
  yield* prepare(registry, call.resource, [entry])
  const object = entryAs(call.resource, entry)
  if (mapping?.path !== undefined && mapping.specReplicas(object) === undefined) {
    throw errors.internalError(`the spec replicas field ${field.quote(`.${mapping.path.join('.')}`)} does not exist`)
  }
  return replyOf(registry, call, object)
}

function* updateScale(registry: Registry, call: Call): Flow<Reply> {
  const validation = fieldValidationOf(call.query, 'UpdateOptions')
  const sent = decodeObject(call.body, call.contentType, expected, validation, registry.decoders, call.warnings)
  checkNames(call, sent)
  call.audited?.asksWith(sent)
  return yield* changeScale(registry, call, 'UpdateOptions', function* (live) {
    checkUid(call, sent, live)
    const wanted = cloneJson(sent)
    yield* attribute(registry, call, wanted, live, expected)
    return wanted
  })
}

function* patchScale(registry: Registry, call: Call): Flow<Reply> {
  if (isApply(call)) {
    const applier = new Applier(registry, call, expected)
    return yield* changeScale(registry, call, 'PatchOptions', live => applier.on(live))
  }
  const patched = patchOf(registry, call, expected)
  return yield* changeScale(registry, call, 'PatchOptions', function* (live) {
    const warnings = new Set<string>()
    const wanted = patched(live, warnings)
    warn(call, [...warnings])
    yield* attribute(registry, call, wanted, live, expected)
    return wanted
  })
}

/**
 * `wantedOf` receives the current Scale, with the managed fields entries that own the replica count. It returns the
 * desired Scale with updated entries.
 */
function* changeScale(registry: Registry, call: Call, options: string, wantedOf: (live: ApiObject) => Flow<ApiObject>): Flow<Reply> {
  const { resource, target } = call
  const dryRun = isDryRun(call.query.all('dryRun'), options)
  const path = resource.kind.scale?.path
  const changed = yield* change(registry, call, dryRun, function* (found) {
    const { object: current, revision } = found
    const { managedFields = [] } = current.metadata
    const live = scaleOf(call, current)
    setEntries(live, entriesOfScale(managedFields, path))
    const asked = (yield* wantedOf(live)) as Scale
    checkNames(call, asked)
    const ofScale: Admission = { operation: 'UPDATE', call, object: asked, old: live, dryRun }
    yield* registry.admission.admit(ofScale)
    const replicas = asked.spec?.replicas ?? 0
    // A custom object is validated by its own schema instead.
    const faults = resource.kind.schema === undefined ? validateScale(asked, registry.gates) : []
    if (faults.length > 0) throw errors.invalid({ group: 'autoscaling', kind: 'Scale' }, target.name, faults)
    const stale = resource.kind.schema === undefined && preconditionFault(found, asked.metadata.uid || undefined, undefined)
    if (stale) throw errors.conflict({ ...resource.groupResource, resource: `${resource.kind.plural}/scale` }, target.name, stale)
    const object = cloneJson(current)
    object.metadata.resourceVersion = asked.metadata.resourceVersion || String(revision)
    resource.kind.scale?.setReplicas(object, replicas)
    setEntries(object, entriesOfParent(managedFields, asked.metadata.managedFields ?? [], resource.apiVersion, path))
    // The whole parent object is updated, but admission sees only its Scale.
    const whole = { ...ofScale, call: { ...call, target: { ...target, subresource: '' } }, object, old: cloneJson(current) }
    const judge = (): Flow<void> => registry.admission.validate({ ...ofScale, object: scaleOf(call, object), old: scaleOf(call, current) })
    return yield* decideAdmitted(registry, whole, found, judge)
  })
  if (changed === undefined) throw errors.notFound(resource.groupResource, target.name)
  yield* prepare(registry, resource, [changed.entry])
  return replyOf(registry, call, entryAs(resource, changed.entry))
}

function replyOf({ ctx }: Registry, call: Call, object: ApiObject): Reply {
  const shown = shaped(scaleOf(call, object), call.accepted, scaleTable, ctx.clusterMs)
  return formatted(200, new TextEncoder().encode(JSON.stringify(shown)), call.accepted.form)
}

function scaleOf({ resource, target }: Call, object: ApiObject): Scale {
  const scale = toScale(resource.kind, object)
  if (scale === undefined) throw errors.notFound(resource.groupResource, target.name)
  const { spec, status } = scale
  // Go omits a zero `spec.replicas` and an empty selector.
  return { ...scale, spec: spec?.replicas ? spec : {}, status: status?.selector ? status : { replicas: status?.replicas ?? 0 } }
}
