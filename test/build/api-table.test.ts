import { readFileSync } from 'node:fs'
import t from 'tap'
import { apiTableFile, apiTableText, modelName, readApiTable } from '../../build/schemas/api-table.js'
import { gatedFields, kubernetesVersions, stateOf } from '../../lib/kubernetes/gates/index.js'

t.test('the table is read without a loss', async t => {
  t.equal(apiTableText(new Map(kubernetesVersions.map(version => [version, readApiTable(version)]))), readFileSync(apiTableFile, 'utf8'))
})

t.test('a line holds from its first version to its last', async t => {
  const text = 'a/v1.A\n  old type=string until=1.34\n  brief type=bool since=1.35 until=1.35\n  new type=bool since=1.35\n'
  const fieldsIn = version => [...(readApiTable(version, text).get('a/v1.A')?.fields.keys() ?? [])]
  t.strictSame(['1.34', '1.35', '1.36'].map(fieldsIn), [['old'], ['brief', 'new'], ['new']])
})

/** Upstream keeps these although their gate is closed, or code of their own drops them, or they are in nothing that is stored. */
const notInTable =
  /ContainerStatus\.(allocatedResources|stopSignal)|\.tolerations|EphemeralContainerCommon|TypedObjectReference|^apiextensions|Volume(Source|Status)\.image|^meta\/v1\.List/

t.test('every field of a closed gate is in the table of gates', async t => {
  for (const version of kubernetesVersions) {
    const closed = [...readApiTable(version)].flatMap(([type, { fields }]) =>
      [...fields].flatMap(([name, { gate = '' }]) =>
        gate.split(',').some(one => stateOf(one, version)?.isOn === false) ? `${type}.${name}` : []
      )
    )
    t.ok(closed.length > 10)
    t.strictSame(
      closed.filter(field => !gatedFields.has(modelName(field)) && !notInTable.test(field)),
      [],
      version
    )
  }
})
