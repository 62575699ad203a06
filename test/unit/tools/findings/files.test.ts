// Tests the accept file.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import * as fc from 'fast-check'
import t from 'tap'
import { findingId, formatAcceptLines, parseAcceptFile } from '../../../../lib/tools/findings/index.js'
import { addToAcceptFile, readAcceptFile } from '../../../../lib/tools/findings/node/index.js'
import { testdir } from '../../../support/testdir.js'

t.test('any finding is read back from an accept file as exactly its id', async t => {
  const text = fc.string({ unit: fc.constantFrom(...'aü /:#,;"\'\n\r\u2028😀'), maxLength: 300, size: 'max' })
  const property = fc.property(text, text, (name, title) => {
    const id = findingId('check', name)
    return parseAcceptFile('f', formatAcceptLines({ id, title })).join('\n') === id
  })
  await t.resolves(fc.assert(property, { seed: 1 }))
})

t.test('--write-accept keeps the ids and comments of its file, and leaves another kind of file alone', async t => {
  const folder = testdir(t, { known: Buffer.from('\ufeff# Ours\r\nold # why', 'utf16le'), 'app.yaml': 'kind: Pod' })
  const findings = ['old', 'new'].map(id => ({ id, title: 'It broke.' }))
  t.strictSame(
    ['known', 'known', 'fresh'].map(name => addToAcceptFile(join(folder, name), findings)),
    [1, 0, 2]
  )
  t.equal(readFileSync(join(folder, 'known'), 'utf8'), '# Ours\r\nold # why\r\n\r\n# It broke.\r\nnew\r\n')
  t.strictSame(readAcceptFile(join(folder, 'fresh')), ['old', 'new'])
  t.throws(() => addToAcceptFile(join(folder, 'app.yaml'), findings), /app\.yaml:1: expected one finding id/)
  t.equal(readFileSync(join(folder, 'app.yaml'), 'utf8'), 'kind: Pod')
})
