// Tests that commands run inside a node's namespaces, and that nothing remains after the node's thread is killed.

import { fileURLToPath } from 'node:url'
import t from 'tap'
import { runInUserNamespace } from '../../../../lib/io/namespace/node/index.js'
import { containerSkipReason } from '../../../e2e/containers/host-requirements.js'
import { testdir } from '../../../support/testdir.js'

t.test(
  "killing a node's thread removes its namespaces without closing other threads' descriptors",
  { skip: containerSkipReason() ?? false },
  async t => {
    const fixture = fileURLToPath(new URL('fixture-node.js', import.meta.url))
    t.strictSame(JSON.parse(await runInUserNamespace([process.execPath, fixture, `${testdir(t)}/a b'c`])), {
      quoted: "it's $HOME\n`id`",
      failure: 'why',
      piped: ['out', 'err\n', 130],
      isGone: true,
      left: []
    })
  }
)
