// Binds a kind to the feature gates of one cluster. The kind's functions that take a `gates` argument then receive
// those gates.

import type { Gates } from '../feature-gates/index.js'
import type { KindNames } from '../names/index.js'
import type { ApiObject } from '../object/index.js'
import { toDeclarativeErrors } from './declarative-validation.js'
import type { Kind, SubresourceStrategy } from './kind.js'

export function withGates(definition: Kind, gates: Gates): Kind {
  const kind = { ...definition, ...definition.overridesForGates?.(gates) }
  const { validateNew, warnings, warningsBeforeCreate, statusWarnings } = kind
  return {
    ...kind,
    gates,
    subresources: kind.subresources.map(subresource =>
      subresource.part === undefined
        ? subresource
        : { ...subresource, part: strategyWithGates(subresource.part, gates) }
    ),
    validateName: (name, isPrefix, object) => kind.validateName(name, isPrefix, object, gates),
    defaults: object => kind.defaults(object, gates),
    prepareForCreate: object => kind.prepareForCreate(object, gates),
    prepareForUpdate: (object, old) => kind.prepareForUpdate(object, old, gates),
    prepareForStatusUpdate: (object, old, nowMs) => kind.prepareForStatusUpdate(object, old, nowMs, gates),
    validate: (object, inUse = gates) => kind.validate(object, inUse),
    validateUpdate: (object, old) => kind.validateUpdate(object, old, gates),
    validateStatusUpdate: (object, old) => kind.validateStatusUpdate(object, old, gates),
    cells: (object, nowMs) => kind.cells(object, nowMs, gates),
    ...(gates.has('TaggedRulesEnforced') && { finalizeErrors: errors => toDeclarativeErrors(kind.kind, errors) }),
    ...(validateNew && { validateNew: object => validateNew(object, gates) }),
    ...(warnings && { warnings: (object, old) => warnings(object, old, gates) }),
    ...(warningsBeforeCreate && { warningsBeforeCreate: object => warningsBeforeCreate(object, gates) }),
    ...(statusWarnings && { statusWarnings: object => statusWarnings(object, gates) })
  }
}

const strategyWithGates = (strategy: SubresourceStrategy, gates: Gates): SubresourceStrategy => ({
  ...strategy,
  prepare: (object, old) => strategy.prepare(object, old, gates),
  validate: (object, old) => strategy.validate?.(object, old, gates) ?? []
})

/**
 * Serves a kind under a later version that has the same fields. Its objects stay stored as they were, so an upgrade
 * need not rewrite them.
 */
export function serveAsVersion<T extends ApiObject>(stored: Kind<T>, names: KindNames): Partial<Kind<T>> {
  const convertTo = (version: string) => (object: ApiObject) =>
    ({ ...object, apiVersion: `${names.group}/${version}` }) as T
  return {
    ...names,
    viewOf: { kind: stored as Kind, toStored: convertTo(stored.version), fromStored: convertTo(names.version) }
  }
}
