// Tests that a program which only supports in-cluster configuration works under `cluster.run` and `explore`.

import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import t from 'tap'
import { explore, startCluster } from '../../lib/index.js'
import { commandOf, crds, plantedOperators, stepsOf } from '../mutation/operators/operators.js'
import { skipUnlessLong } from '../support/long.js'

const canMount = [[], ['--map-root-user']].some(
  flags => spawnSync('unshare', [...flags, '--mount', 'true']).status === 0
)
const longTest = { skip: skipUnlessLong || (!canMount && 'there is no unshare for mounts'), timeout: 600_000 }

t.test('explore falls back to in-cluster credentials, and its faults still affect the operator', longTest, async t => {
  const operator = plantedOperators.find(({ name }) => name === 'crash-skips-second-secret')
  const command = [...commandOf(operator), '--in-cluster']
  const report = await explore({
    steps: stepsOf(operator),
    crds,
    command,
    plans: ['kill:*:orders-ssl:1'],
    patienceMs: 500,
    jobs: 2
  })
  t.hasStrict(report.findings, [{ id: operator.finding }], report.text)
  t.match(report.notices.join(), 'logs in as it does in a pod')
})

t.test('the in-cluster token identifies the program, survives a reset, and cannot be altered', longTest, async t => {
  const cluster = await startCluster({ nodes: 0, threads: 'one' })
  t.teardown(() => cluster.stop())
  const program = await cluster.run(['true'], { inCluster: true, start: false })
  const token = readFileSync(join(dirname(program.dir), 'run/secrets/kubernetes.io/serviceaccount/token'), 'utf8')
  const review = async (token: string) =>
    (await cluster.client.request('POST', '/apis/authentication.k8s.io/v1/tokenreviews', { spec: { token } })).status
  await cluster.reset()
  t.match(await review(token), { authenticated: true, user: { username: program.user, groups: [program.group] } })
  const forgedClaims = Buffer.from(JSON.stringify({ user: 'ann', groups: [] })).toString('base64url')
  t.notOk((await review(token.replace(/\..*\./, `.${forgedClaims}.`))).authenticated)
})
