// Tests that an exploration measures a Go program that was built with `-cover`, and that Go can read the data.

import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import t from 'tap'
import { explore } from '../../lib/index.js'
import { findExecutable } from '../../lib/runtime/platform/index.js'
import { isGoBinary } from '../../lib/testing/explore/runner/coverage/go-sources.js'
import { startCluster, terminate } from '../../lib/testing/index.js'
import { skipUnlessSignals } from '../support/prerequisites.js'
import { testdir } from '../support/testdir.js'
import { goModule } from '../unit/testing/explore/go-coverage-fixture.js'
import { until } from './cli-cluster-harness.js'

const skip = skipUnlessSignals || (!findExecutable('go', process.env.PATH ?? '', '.') && 'there is no Go')
const timeout = 600_000
const operator = `const { Client } = await import('${new URL('../../lib/testing/client.js', import.meta.url)}')
  const client = new Client(process.env.KUBECONFIG)
  for await (const { type, object: { metadata: { name, uid } } } of client.watch('v1', 'Secret', { namespace: 'default' })) {
    const metadata = { name, ownerReferences: [{ apiVersion: 'v1', kind: 'Secret', name, uid }] }
    if (type === 'ADDED') await client.apply({ apiVersion: 'v1', kind: 'ConfigMap', metadata })
  }`

t.test(
  'the report names the functions that no run reached, and `go tool covdata` agrees',
  { skip, timeout },
  async t => {
    const out = testdir(t, goModule)
    const go = (...args: string[]): string => execFileSync('go', args, { cwd: out, encoding: 'utf8' })
    go('build', '-buildvcs=false', '-cover', '-o', 'mill', '.')
    t.strictSame([join(out, 'mill'), process.execPath].map(isGoBinary), [true, false])
    const report = await explore({
      command: [join(out, 'mill'), process.execPath, '--input-type=module', '-e', operator],
      steps: [{ name: 'create', apply: { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'mill' } } }],
      ...{ plans: ['kill:create*'], clock: true, jobs: 1, patienceMs: 3_000, out }
    })
    t.ok(report.ok, report.text)
    t.match(report.coverage, { statements: 9, covered: 5, unreached: [{ name: 'chooseMaster' }, { name: 'repair' }] })
    t.match(
      go('tool', 'covdata', 'percent', '-i', 'coverage'),
      /50\.0% of statements/,
      'Go also counts the generated statement'
    )
  }
)

t.test(
  'a program that ignores SIGTERM is killed, and that is not a crash',
  { skip: skipUnlessSignals, timeout },
  async t => {
    const cluster = await startCluster({ nodes: 0, threads: 'one' })
    t.teardown(() => cluster.stop())
    const program = await cluster.run(['sh', '-c', 'trap "" TERM; echo ready; sleep 3600'])
    await until('the program is ready', async () => program.log, 60_000)
    t.strictSame([await program[terminate](50), program.pid, program.exits], [false, undefined, []])
  }
)
