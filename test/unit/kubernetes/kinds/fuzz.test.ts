// Fuzzes all kinds by mutating valid objects at random. Decoding, defaulting, validation, warnings and table columns
// may report errors, but must never throw. A failure prints its seed, which `KABUKI_KINDS_SEED=… KABUKI_KINDS_TRIALS=1`
// reruns alone.

import t from 'tap'
import { checkObject, expectedTypeOf } from '../../../../lib/kubernetes/apiserver/request/decoding.js'
import {
  beforeCreate,
  beforeStatusUpdate,
  beforeUpdate,
  initIpFamilies,
  type Kind,
  kinds,
  selectableFields,
  toScale,
  warningsOf
} from '../../../../lib/kubernetes/kinds/index.js'
import {
  type ApiObject,
  cloneJson,
  createValidators,
  errors,
  StatusError
} from '../../../../lib/kubernetes/object/index.js'
import { integerBelow, type Random, seededRandom } from '../../../../lib/runtime/std/index.js'
import { isLong } from '../../../support/long.js'
import { kindOf } from './kind-lookup.js'
import { bases, Mutator, models } from './random-objects.js'

const firstSeed = Number(process.env.KABUKI_KINDS_SEED ?? 1)
const trials = Number(process.env.KABUKI_KINDS_TRIALS ?? (isLong ? 100 : 30) * kinds.length)

const decoders = { ...createValidators({ get: name => models[name] }), isKind: () => true }

// Trials ------------------------------------------------------------------------------------------

const warnings: string[] = []
const nowMs = Date.parse('2025-01-02T00:00:00Z')

function tryDecode(kind: Kind, sent: unknown): ApiObject | undefined {
  try {
    const object = checkObject(cloneJson(sent), expectedTypeOf(kind), 'Warn', decoders, warnings)
    warnings.length = 0
    kind.defaults(object)
    return object
  } catch (error) {
    if (error instanceof StatusError) return undefined
    throw error
  }
}

/** Renders an object's table cells, selectable fields and scale, to check that none of them throws. */
function render(kind: Kind, object: ApiObject): string {
  return JSON.stringify([kind.cells(object, nowMs), selectableFields(kind, object), toScale(kind, object) ?? ''])
}

function create(kind: Kind, object: ApiObject, random: Random): boolean {
  const fieldErrors = beforeCreate(kind, object, { namespace: 'ns', nowMs, uid: 'u', random })
  errors.invalid({ group: kind.group, kind: kind.kind }, 'x', fieldErrors)
  if (fieldErrors.length > 0) return false
  if (kind.kind === 'Service') initIpFamilies(object as never, undefined)
  warningsOf(kind, object, undefined)
  render(kind, object)
  object.metadata.resourceVersion = '1'
  return true
}

function update(kind: Kind, object: ApiObject, old: ApiObject, isStatusUpdate: boolean): void {
  const fieldErrors = (isStatusUpdate ? beforeStatusUpdate : beforeUpdate)(kind, object, old)
  errors.invalid({ group: kind.group, kind: kind.kind }, 'x', fieldErrors)
  if (fieldErrors.length > 0) return
  if (kind.kind === 'Service') initIpFamilies(object as never, (old as unknown as { spec: never }).spec)
  warningsOf(kind, object, old)
  render(kind, object)
}

/** Creates a mutation of a valid object. If that succeeds, updates it with further mutations. */
function runTrial(seed: number, seen: Map<string, number>): void {
  const random = seededRandom(seed)
  const mutator = new Mutator(random)
  // Kinds take turns, so each gets the same number of trials however many base objects it has.
  const kind = kinds[seed % kinds.length] as Kind
  const kindBases = bases.filter(({ apiVersion, kind: name }) => kindOf(apiVersion, name) === kind)
  const base = kindBases[integerBelow(random, kindBases.length)] as ApiObject
  let sent: unknown = base
  let stored: ApiObject | undefined
  const steps = 1 + integerBelow(random, 8)
  try {
    for (let step = 0; step < steps; step++) {
      sent = stored ?? sent
      for (let changes = integerBelow(random, 4); changes >= 0; changes--)
        sent = mutator.change(sent, { ref: kind.schemaName })
      const object = tryDecode(kind, sent)
      if (object === undefined) return
      const name = `${base.apiVersion}/${kind.kind} ${stored === undefined ? 'created' : 'updated'}`
      if (stored !== undefined) {
        const next = cloneJson(object)
        update(kind, object, cloneJson(stored), false)
        update(kind, next, cloneJson(stored), true)
      } else if (create(kind, object, random)) stored = object
      seen.set(name, (seen.get(name) ?? 0) + 1)
    }
  } catch (error) {
    throw new Error(`seed ${seed}: ${JSON.stringify(sent)}\nof ${JSON.stringify(stored)}`, { cause: error })
  }
}

t.test('no randomly mutated object makes decoding, defaulting or validation throw', async t => {
  t.strictSame(
    new Set(bases.map(({ apiVersion, kind }) => kindOf(apiVersion, kind))),
    new Set(kinds),
    'every kind has a base object'
  )
  const seen = new Map<string, number>()
  for (let trial = 0; trial < trials; trial++) runTrial(firstSeed + trial, seen)
  t.comment(Object.fromEntries([...seen].sort()))
  if (trials > 1000) t.equal(seen.size, 2 * kinds.length, 'every kind was both created and updated')
})
