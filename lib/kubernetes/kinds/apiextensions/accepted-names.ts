// Decides which of a CRD's requested names are accepted, and computes the resulting status. If several CRDs request a
// name, the one that already has it keeps it (apiextensions-apiserver, pkg/controller/status/naming_controller.go). The
// functions are pure.

import { type Condition, deepEqual, field, findCondition } from '../../object/index.js'
import {
  type CrdNames,
  type CrdStatus,
  type CustomResourceDefinition,
  hasInvalidCaBundle,
  withCondition
} from './crd-model.js'

/**
 * Returns the updated status, or the same object if nothing changes. `others` holds the accepted names of the other
 * CRDs in the group.
 */
export function updateAcceptedNames(
  definition: CustomResourceDefinition,
  others: readonly CrdNames[],
  now: string
): CrdStatus {
  const status = definition.status ?? {}
  const { names: requested = {} } = definition.spec
  const { accepted, conflict } = resolveNames(requested, status.acceptedNames ?? {}, others)
  const namesCondition: Condition =
    conflict === undefined
      ? { type: 'NamesAccepted', status: 'True', reason: 'NoConflicts', message: 'no conflicts found' }
      : { type: 'NamesAccepted', status: 'False', ...conflict }
  const previous = findCondition(status.conditions, 'NamesAccepted')
  const isSame =
    previous?.status === namesCondition.status &&
    previous.message === namesCondition.message &&
    deepEqual(accepted, status.acceptedNames)
  const next = isSame ? status : withCondition({ ...status, acceptedNames: accepted }, namesCondition, now)
  const previousEstablished = findCondition(status.conditions, 'Established')
  const established =
    conflict !== undefined ? notAccepted : hasInvalidCaBundle(definition.spec) ? invalidBundle : namesAccepted
  return previousEstablished?.status === 'True' || previousEstablished?.reason === established.reason
    ? next
    : withCondition(next, established, now)
}

const type = 'Established'
const namesAccepted: Condition = {
  type,
  status: 'True',
  reason: 'InitialNamesAccepted',
  message: 'the initial names have been accepted'
}
const notAccepted: Condition = { type, status: 'False', reason: 'NotAccepted', message: 'not all names are accepted' }
const invalidBundle: Condition = {
  type,
  status: 'False',
  reason: 'InvalidCABundle',
  message: 'The conversion webhook CABundle is invalid'
}

interface NameResolution {
  readonly accepted: CrdNames
  readonly conflict: { readonly reason: string; readonly message: string } | undefined
}

/** Checks the names in upstream's order. If there are several conflicts, the last one is reported. */
function resolveNames(requested: CrdNames, current: CrdNames, others: readonly CrdNames[]): NameResolution {
  const resources = new Set(
    others.flatMap(({ plural, singular, shortNames = [] }) => [plural, singular, ...shortNames])
  )
  const kinds = new Set(others.flatMap(({ kind, listKind }) => [kind, listKind]))
  const accepted: CrdNames = { ...current }
  let conflict: NameResolution['conflict']
  const acceptName = (
    name: 'plural' | 'singular' | 'kind' | 'listKind',
    taken: ReadonlySet<string | undefined>,
    reason: string
  ): void => {
    const text = requested[name]
    if (text !== current[name] && taken.has(text)) conflict = { reason, message: inUseMessage(text) }
    else if (text !== undefined) accepted[name] = text
  }
  acceptName('plural', resources, 'PluralConflict')
  acceptName('singular', resources, 'SingularConflict')
  const clashes = (requested.shortNames ?? []).filter(
    name => !current.shortNames?.includes(name) && resources.has(name)
  )
  if (clashes.length > 0) {
    const texts = clashes.map(inUseMessage)
    conflict = {
      reason: 'ShortNamesConflict',
      message: texts.length === 1 ? (texts[0] as string) : `[${texts.join(', ')}]`
    }
  } else if (requested.shortNames === undefined) delete accepted.shortNames
  else accepted.shortNames = requested.shortNames
  acceptName('kind', kinds, 'KindConflict')
  acceptName('listKind', kinds, 'ListKindConflict')
  if (requested.categories === undefined) delete accepted.categories
  else accepted.categories = requested.categories
  return { accepted, conflict }
}

const inUseMessage = (name = ''): string => `${field.quote(name)} is already in use`
