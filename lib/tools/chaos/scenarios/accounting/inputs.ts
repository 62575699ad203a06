// Accounts for the Secrets, ConfigMaps, accounts and claims that pods use.

import { firstNames } from '../../../../runtime/std/index.js'
import type { ManifestObject } from '../../../manifests/index.js'
import { objectName } from '../../diagnosis/index.js'
import { inputsOf } from '../setup/placeholders.js'
import type { Ledger } from './ledger.js'

const listedNamesMax = 3

const kindOf = (name: string): string => name.replace(/\/.*/, '')

/** Call it after the workloads and Jobs have their entries. */
export function checkInputs(objects: readonly ManifestObject[], placeholders: readonly string[], ledger: Ledger): void {
  const inputs = new Map(objects.map(object => [objectName(object), inputsOf(object)]))
  const used = new Set([...inputs.values()].flat())
  for (const [user, names] of inputs) for (const name of ledger.isExercised(user) ? names : []) ledger.exercised(name)
  // A placeholder could hide a misspelled reference, whose real object is then left over.
  const suppliedKinds = new Set(placeholders.filter(name => used.has(name)).map(kindOf))
  const unused = [...inputs.keys()].filter(name => !used.has(name) && suppliedKinds.has(kindOf(name)))
  if (unused.length > 0)
    ledger.assume(
      `No placeholder stands for a misspelling of these, which no pod requires: ${firstNames(unused, listedNamesMax)}.`
    )
}
