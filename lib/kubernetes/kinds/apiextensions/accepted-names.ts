// Decides which of a CRD's requested names are accepted, and computes the resulting status. If several CRDs request a
// name, the one that already has it keeps it (apiextensions-apiserver, pkg/controller/status/naming_controller.go). The
// functions are pure.

import { type Condition, deepEqual, field, findCondition } from '../../object/index.js'
import {
  type CustomResourceDefinition,
  type DefinitionNames,
  type DefinitionStatus,
  hasInvalidBundle,
  withCondition
} from './definition.js'

/**
 * Returns the updated status, or the same object if nothing changes. `others` holds the accepted names of the other
 * CRDs in the group.
 */
export function judgeNames(definition: CustomResourceDefinition, others: readonly DefinitionNames[], now: string): DefinitionStatus {
  const status = definition.status ?? {}
  const { names: wanted = {} } = definition.spec
  const { accepted, conflict } = accept(wanted, status.acceptedNames ?? {}, others)
  const judged: Condition =
    conflict === undefined
      ? { type: 'NamesAccepted', status: 'True', reason: 'NoConflicts', message: 'no conflicts found' }
      : { type: 'NamesAccepted', status: 'False', ...conflict }
  const before = findCondition(status.conditions, 'NamesAccepted')
  const isSame = before?.status === judged.status && before.message === judged.message && deepEqual(accepted, status.acceptedNames)
  const next = isSame ? status : withCondition({ ...status, acceptedNames: accepted }, judged, now)
  const known = findCondition(status.conditions, 'Established')
  const established = conflict !== undefined ? notAccepted : hasInvalidBundle(definition.spec) ? invalidBundle : namesAccepted
  return known?.status === 'True' || known?.reason === established.reason ? next : withCondition(next, established, now)
}

const type = 'Established'
const namesAccepted: Condition = { type, status: 'True', reason: 'InitialNamesAccepted', message: 'the initial names have been accepted' }
const notAccepted: Condition = { type, status: 'False', reason: 'NotAccepted', message: 'not all names are accepted' }
const invalidBundle: Condition = { type, status: 'False', reason: 'InvalidCABundle', message: 'The conversion webhook CABundle is invalid' }

interface Judgement {
  readonly accepted: DefinitionNames
  readonly conflict: { readonly reason: string; readonly message: string } | undefined
}

/** Checks the names in upstream's order. If there are several conflicts, the last one is reported. */
function accept(wanted: DefinitionNames, had: DefinitionNames, others: readonly DefinitionNames[]): Judgement {
  const resources = new Set(others.flatMap(({ plural, singular, shortNames = [] }) => [plural, singular, ...shortNames]))
  const kinds = new Set(others.flatMap(({ kind, listKind }) => [kind, listKind]))
  const accepted: DefinitionNames = { ...had }
  let conflict: Judgement['conflict']
  const judge = (name: 'plural' | 'singular' | 'kind' | 'listKind', taken: ReadonlySet<string | undefined>, reason: string): void => {
    const text = wanted[name]
    if (text !== had[name] && taken.has(text)) conflict = { reason, message: inUse(text) }
    else if (text !== undefined) accepted[name] = text
  }
  judge('plural', resources, 'PluralConflict')
  judge('singular', resources, 'SingularConflict')
  const clashes = (wanted.shortNames ?? []).filter(name => !had.shortNames?.includes(name) && resources.has(name))
  if (clashes.length > 0) {
    const texts = clashes.map(inUse)
    conflict = { reason: 'ShortNamesConflict', message: texts.length === 1 ? (texts[0] as string) : `[${texts.join(', ')}]` }
  } else if (wanted.shortNames === undefined) delete accepted.shortNames
  else accepted.shortNames = wanted.shortNames
  judge('kind', kinds, 'KindConflict')
  judge('listKind', kinds, 'ListKindConflict')
  if (wanted.categories === undefined) delete accepted.categories
  else accepted.categories = wanted.categories
  return { accepted, conflict }
}

const inUse = (name = ''): string => `${field.quote(name)} is already in use`
