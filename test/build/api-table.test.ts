import { readFileSync } from 'node:fs'
import t from 'tap'
import { apiTableFile, apiTableText, readApiTable } from '../../build/schemas/api-table.js'
import { kubernetesVersions } from '../../lib/kubernetes/gates/index.js'

t.test('the table is read without a loss', async t => {
  t.equal(apiTableText(new Map(kubernetesVersions.map(version => [version, readApiTable(version)]))), readFileSync(apiTableFile, 'utf8'))
})

t.test('a line holds from its first version to its last', async t => {
  const text = 'a/v1.A\n  old type=string until=1.34\n  brief type=bool since=1.35 until=1.35\n  new type=bool since=1.35\n'
  const fieldsIn = version => [...(readApiTable(version, text).get('a/v1.A')?.fields.keys() ?? [])]
  t.strictSame(['1.34', '1.35', '1.36'].map(fieldsIn), [['old'], ['brief', 'new'], ['new']])
})
