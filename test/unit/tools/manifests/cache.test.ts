// Tests that callers cannot notice the cache for large manifests.

import { utimesSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { ManifestReader } from '../../../../lib/tools/manifests/node/index.js'
import { testdir } from '../../../support/testdir.js'

t.test('each read of a large manifest returns a separate copy of its current content', async t => {
  const file = join(testdir(t), 'large.yaml')
  for (const name of ['a', 'a', 'b', 'a']) {
    // The size and the modification time never change.
    writeFileSync(
      file,
      `apiVersion: v1\nkind: ConfigMap\nmetadata: { name: ${name} }\ndata: { text: ${'x'.repeat(64 << 10)} }`
    )
    utimesSync(file, 1, 1)
    const { metadata } = new ManifestReader().read(file)[0].object
    t.equal(metadata.name, name)
    Object.assign(metadata, { name: 'changed by the caller' })
  }
})
