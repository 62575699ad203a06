// Binds a kind to the feature gates of one cluster. Each function of the kind then receives those gates as its last argument.

import type { Gates } from '../gates/index.js'
import type { KindNames } from '../names/index.js'
import type { ApiObject } from '../object/index.js'
import type { Kind, Part } from './kind.js'
import { withTaggedRules } from './tagged-rules.js'

export function withGates(defined: Kind, gates: Gates): Kind {
  const kind = { ...defined, ...defined.varies?.(gates) }
  const { validateNew, warnings, sentWarnings, statusWarnings } = kind
  return {
    ...kind,
    gates,
    subresources: kind.subresources.map(one => (one.part === undefined ? one : { ...one, part: partWith(one.part, gates) })),
    nameFaults: (name, isPrefix, object) => kind.nameFaults(name, isPrefix, object, gates),
    defaults: object => kind.defaults(object, gates),
    prepareForCreate: object => kind.prepareForCreate(object, gates),
    prepareForUpdate: (object, old) => kind.prepareForUpdate(object, old, gates),
    prepareForStatusUpdate: (object, old, nowMs) => kind.prepareForStatusUpdate(object, old, nowMs, gates),
    validate: (object, inUse = gates) => kind.validate(object, inUse),
    validateUpdate: (object, old) => kind.validateUpdate(object, old, gates),
    validateStatusUpdate: (object, old) => kind.validateStatusUpdate(object, old, gates),
    cells: (object, nowMs) => kind.cells(object, nowMs, gates),
    ...(gates.has('TaggedRulesEnforced') && { reported: errors => withTaggedRules(kind.kind, errors) }),
    ...(validateNew && { validateNew: object => validateNew(object, gates) }),
    ...(warnings && { warnings: (object, old) => warnings(object, old, gates) }),
    ...(sentWarnings && { sentWarnings: object => sentWarnings(object, gates) }),
    ...(statusWarnings && { statusWarnings: object => statusWarnings(object, gates) })
  }
}

const partWith = (part: Part, gates: Gates): Part => ({
  ...part,
  prepare: (object, old) => part.prepare(object, old, gates),
  validate: (object, old) => part.validate?.(object, old, gates) ?? []
})

/** Serves a kind under a later version that has the same fields. Its objects stay stored as they were, so an upgrade need not rewrite them. */
export function graduated<T extends ApiObject>(stored: Kind<T>, names: KindNames): Partial<Kind<T>> {
  const as = (version: string) => (object: ApiObject) => ({ ...object, apiVersion: `${names.group}/${version}` }) as T
  return { ...names, viewOf: { kind: stored as Kind, toStored: as(stored.version), fromStored: as(names.version) } }
}
