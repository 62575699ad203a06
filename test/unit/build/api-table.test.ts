import { readFileSync } from 'node:fs'
import t from 'tap'
import { apiTableFile, formatApiTable, modelName, readApiTable } from '../../../build/schemas/table-of-go-structs.js'
import { gatedFields, gateStateOf, kubernetesVersions } from '../../../lib/kubernetes/feature-gates/index.js'

t.test('the API table is unchanged after being parsed and written again', async t => {
  t.equal(
    formatApiTable(new Map(kubernetesVersions.map(version => [version, readApiTable(version)]))),
    readFileSync(apiTableFile, 'utf8')
  )
})

t.test('a field in the API table exists only between its since and until versions', async t => {
  const text =
    'a/v1.A\n  old type=string until=1.34\n  brief type=bool since=1.35 until=1.35\n  new type=bool since=1.35\n'
  const fieldsIn = version => [...(readApiTable(version, text).get('a/v1.A')?.fields.keys() ?? [])]
  t.strictSame(['1.34', '1.35', '1.36'].map(fieldsIn), [['old'], ['brief', 'new'], ['new']])
})

/**
 * These fields need no entry in `gatedFields`, because upstream keeps them even when their gate is disabled, dedicated
 * code drops them, or they are never stored.
 */
const notInTable =
  /ContainerStatus\.(allocatedResources|stopSignal)|\.tolerations|EphemeralContainerCommon|TypedObjectReference|^apiextensions|Volume(Source|Status)\.image|^meta\/v1\.List/

t.test('every field behind a disabled feature gate is listed as a gated field', async t => {
  for (const version of kubernetesVersions) {
    const disabledFields = [...readApiTable(version)].flatMap(([type, { fields }]) =>
      [...fields].flatMap(([name, { gate = '' }]) =>
        gate.split(',').some(gateName => gateStateOf(gateName, version)?.isOn === false) ? `${type}.${name}` : []
      )
    )
    t.ok(disabledFields.length > 10)
    t.strictSame(
      disabledFields.filter(field => !gatedFields.has(modelName(field)) && !notInTable.test(field)),
      [],
      version
    )
  }
})
