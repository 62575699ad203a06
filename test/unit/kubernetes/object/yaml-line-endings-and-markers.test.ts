// Tests that byte order marks, line endings and document markers do not change how a YAML file is read.

import t from 'tap'
import { readDocuments, readSettings } from '../../../../lib/kubernetes/yaml/index.js'

t.test('a settings file is read the same with any byte order mark, line ending or empty document', async t => {
  const clean = 'mode: 0400\nisOn: yes\n'
  const forms = [
    clean,
    `\ufeff${clean}`,
    `---\n${clean}---\n`,
    `# A comment.\n---\n${clean}...\n`,
    `---\n---\n${clean}--- # The end.\n# Nothing.\n`,
    clean.replaceAll('\n', '\r\n'),
    clean.replaceAll('\n', '\r'),
    '\ufeff{\r\n\t"mode": 256,\r\n\t"isOn": true\r\n}\r\n'
  ]
  for (const text of forms) t.strictSame(readSettings(text), { mode: 256, isOn: true }, JSON.stringify(text))
  t.equal(readSettings('# Nothing.\n'), null)
  t.throws(() => readSettings('a: 1\n---\nb: 2'), /it holds 2 documents/)
  t.throws(() => readSettings('a: 1\na: 2'), /line 2: key "a" already set/)
})

t.test('each of several concatenated YAML files may have a byte order mark', async t => {
  t.strictSame(readDocuments('\ufeffa: 1\n---\n\ufeffb: 2\n\ufeff---\nc: 3\n'), [{ a: 1 }, { b: 2 }, { c: 3 }])
})
