// Accounts for the Secrets, ConfigMaps, accounts and claims that pods use, and keeps a placeholder from hiding a misspelled name.

import type { ManifestObject } from '../../../manifests/index.js'
import { objectName } from '../../diagnosis/index.js'
import { inputsOf } from '../setup/placeholders.js'
import type { Ledger } from './ledger.js'

const typosMax = 2
/** Short names differ in few letters by chance. */
const lettersPerTypo = 5
/** Kustomize appends this to the name of a generated object, and does not find every reference to it. */
const hashSuffix = /-[2-9bcdfghkmt]{10}$/

/** Whether a reference was probably meant for the other object. Both are named as `objectName` names them. */
export function resembles(reference: string, object: ManifestObject): boolean {
  const [kind, name = ''] = reference.split('/')
  if (kind !== object.kind.toLowerCase()) return false
  const [, other = ''] = objectName({
    ...object,
    metadata: { ...object.metadata, name: object.metadata.name?.replace(hashSuffix, '') ?? '' }
  }).split('/')
  const isInOtherNamespace = name === object.metadata.name || name.startsWith(`${object.metadata.name}.`)
  return isInOtherNamespace || editDistance(name, other) <= Math.min(typosMax, Math.floor(name.length / lettersPerTypo))
}

function editDistance(from: string, to: string): number {
  let row = Array.from({ length: to.length + 1 }, (_, index) => index)
  for (const letter of from) {
    const next = [(row[0] as number) + 1]
    for (let index = 0; index < to.length; index++) {
      const replaced = (row[index] as number) + Number(letter !== to[index])
      next.push(Math.min(replaced, (row[index + 1] as number) + 1, (next[index] as number) + 1))
    }
    row = next
  }
  return row[to.length] as number
}

/** Call it after the workloads and Jobs have their entries. */
export function checkInputs(objects: readonly ManifestObject[], placeholders: readonly string[], ledger: Ledger): void {
  const inputs = new Map(objects.map(object => [objectName(object), inputsOf(object)]))
  const used = new Set([...inputs.values()].flat())
  const unused = objects.filter(object => !used.has(objectName(object)))
  for (const [user, names] of inputs)
    for (const name of names) {
      const meant = placeholders.includes(name) ? unused.find(object => resembles(name, object)) : undefined
      if (ledger.isExercised(user)) ledger.exercised(name)
      if (meant === undefined) continue
      const text = `${user} needs ${name}, but the manifests only have ${objectName(meant)}, which no pod uses. If that is a mistake, its pods cannot start.`
      ledger.untested(user, text, name)
    }
}
