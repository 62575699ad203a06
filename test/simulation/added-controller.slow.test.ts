// Tests that a new controller needs nothing but its definition and its entry in the index.

import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import t from 'tap'

t.test('a new controller runs as its own service account, and may do only what its own rules allow', async t => {
  const program = fileURLToPath(new URL('fixture-added-controller.js', import.meta.url))
  const { stdout } = await promisify(execFile)(process.execPath, [program])
  t.match(stdout, /User "system:serviceaccount:kube-system:stamper" cannot delete resource "configmaps"/)
})
