// Finds the values of Secrets in a study, so that neither the labels of its variants nor a site reveal them.

import { isMap } from '../../kubernetes/object/index.js'
import { hasSecrets, parseDocument, selectsSecrets, withoutSecrets } from '../chaos/experiment/index.js'
import { setField } from './field-path.js'
import type { Assignment, StudySource } from './study.js'

const probeValue = '\0probe'

/** Whether the file, or one that it names, has the value of a Secret. */
export function holdsSecrets(source: StudySource): boolean {
  const { vary, ...document } = documentOf(source)
  const assignments = Object.entries(isMap(vary) ? vary : {}).map(([path, value]) => ({ path, value }))
  const loaded = Object.values(source.loaded).map(json => JSON.parse(json))
  return hasSecrets([document, loaded]) || assignments.some(assignment => isSecret(source, assignment))
}

/** Returns the value as a report shows it. That of a Secret becomes its position in `vary`. */
export function shownValueOf(source: StudySource, assignment: Assignment): unknown {
  if (!isSecret(source, assignment)) return assignment.value
  const { vary } = documentOf(source) as { readonly vary: Readonly<Record<string, readonly unknown[]>> }
  const index = vary[assignment.path]?.findIndex(value => JSON.stringify(value) === JSON.stringify(assignment.value))
  return `(secret value ${(index ?? 0) + 1})`
}

const documentOf = ({ file, text }: StudySource): Record<string, unknown> =>
  JSON.parse(JSON.stringify(parseDocument(file, text)))

function isSecret(source: StudySource, { path, value }: Assignment): boolean {
  if (hasSecrets(value)) return true
  // The name of a Secret may have dots, so the field can begin after any of them.
  if (selectsSecrets(path)) return /\.(data|stringData|metadata)(\.annotations\b|$)|\.(data|stringData)\./.test(path)
  // A path leads into a Secret if a value that is put there gets hidden.
  const { vary: _, ...document } = documentOf(source)
  if (typeof setField(document, path, probeValue, true) === 'string') return false
  return !JSON.stringify(withoutSecrets(document)).includes(JSON.stringify(probeValue))
}
