// NodeNamespaces: commands run in them, and nothing is left when their thread is killed.

import { fileURLToPath } from 'node:url'
import t from 'tap'
import { runInUserNamespace } from '../../../lib/io/namespace/node/index.js'
import { whyNoContainers } from '../../e2e/containers/system.js'

t.test('a node ends with its thread, which closes no descriptor of another', { skip: whyNoContainers() ?? false }, async t => {
  const fixture = fileURLToPath(new URL('fixture-node.js', import.meta.url))
  t.strictSame(JSON.parse(await runInUserNamespace([process.execPath, fixture, `${t.testdir()}/a b'c`])), {
    quoted: "it's $HOME\n`id`",
    failure: 'why',
    piped: ['out', 'err\n', 130],
    isGone: true,
    left: []
  })
})
