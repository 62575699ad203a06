// Tests API fault rules on a cluster with two API servers, through both kubectl and the library.

import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import t from 'tap'
import { kubectlPath } from '../../build/kubectl-helm-binaries.js'
import { startCluster } from '../../lib/testing/index.js'
import { skipUnlessLong } from '../support/long.js'
import { noKubectl } from '../unit/kubernetes/apiserver/fixture-cluster.js'

const command = fileURLToPath(new URL('../../bundle/kabuki.js', import.meta.url))
const skip = skipUnlessLong || noKubectl

t.test('API fault rules work on a cluster with two API servers', { skip, timeout: 300_000 }, async t => {
  const cluster = await startCluster({ apiservers: 2 })
  t.teardown(() => cluster.stop())
  const { chaos, client } = cluster
  const kubectl = (line: string): Promise<string> =>
    new Promise(resolve => {
      const args = [`--kubeconfig=${cluster.kubeconfig}`, ...line.split(' ')]
      execFile(kubectlPath(), args, { env: { HOME: cluster.dataDir } }, (_error, out, err) => resolve(out + err))
    })
  const configMap = (name: string) => ({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name, namespace: 'default' }
  })
  const exists = (name: string): Promise<boolean> => client.read(configMap(name)).then(Boolean, () => false)
  const creates = { user: 'kubernetes-admin', verb: 'create', resource: 'configmaps' }

  await t.test('kubectl observes injected errors, lost responses, connection resets and expired watches', async t => {
    for (const [name, effect, expectedOutput, isStored] of [
      ['failed', { fail: 500 }, /Internal error occurred/, false],
      ['retried', { fail: 429 }, /configmap\/retried created/, true],
      ['lost', { loseAnswer: true }, /Timeout: request did not complete/, true],
      ['reset', { reset: true }, /connection reset by peer/, true]
    ] as const) {
      const rule = await chaos.api({ ...creates, name, times: 1, ...effect })
      t.match(await kubectl(`create configmap ${name}`), expectedOutput)
      t.equal(await exists(name), isStored, name)
      t.match(await rule.heal(), /fired once/)
    }
    const expired = await chaos.api({ user: 'kubernetes-admin', resource: 'configmaps', watch: 'expire' })
    t.match(await kubectl('get --raw /api/v1/configmaps?watch=true'), /"reason":"Expired"/)
    await expired.heal()
  })

  await t.test('kabuki status does not trigger API fault rules', async t => {
    const rules = [
      await chaos.api({ user: 'kubernetes-admin', fail: 500, times: 1 }),
      await chaos.api({ verb: 'list', resource: 'cronjobs', group: 'system:masters', fail: 500 })
    ]
    const { stdout } = await promisify(execFile)(process.execPath, [command, 'status', '--data-dir', cluster.dataDir])
    t.notMatch(stdout, /failed to list/)
    for (const rule of rules) t.match(await rule.heal(), /never fired/)
  })

  await t.test('the example in docs/reference/api-faults.md works', async t => {
    const [, code = ''] = /```js\n(.*?)```/s.exec(readFileSync('docs/reference/api-faults.md', 'utf8')) ?? []
    await new Function('cluster', 'assert', `return (async () => { ${code} })()`)(cluster, t)
    t.ok(await exists('once'))
  })

  await t.test('a rule and its hit count survive API server restarts', async t => {
    const rule = await chaos.api({ ...creates, fail: 403, nth: 2, times: 2 })
    const outcomes: string[] = []
    for (const name of ['a', 'b', 'c', 'd']) {
      await client.until(configMap('once'), Boolean)
      outcomes.push(await client.create(configMap(name)).then(String, ({ reason }) => reason))
      await chaos.kill('*/apiserver')
    }
    t.strictSame(
      outcomes.map(outcome => outcome === 'Forbidden'),
      [false, true, true, false]
    )
    await rule.heal()
    t.equal(await rule.hits(), 2)
    await client.until(configMap('d'), Boolean)
  })

  await t.test('a rule can target a component, and an unmatched rule reports that it never fired', async t => {
    const idle = await chaos.api({ user: 'nobody', hold: 'before' })
    await t.rejects(idle.held(1, { timeoutMs: 50 }), /it never fired/)
    t.match(await idle.heal(), /never fired/)
    const rule = await chaos.api({ targets: ['scheduler'], resource: 'pods/binding', hold: 'before' })
    const pod = {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'web' },
      spec: { containers: [{ name: 'web', image: 'nginx' }] }
    }
    await client.create(pod)
    await rule.held()
    t.equal((await client.read(pod)).spec.nodeName, undefined)
    await rule.heal()
    await client.until(pod, current => current?.spec.nodeName)
    await t.rejects(chaos.api({ targets: ['store'], fail: 500 }), /is not an API client/)
  })

  const verdict = await cluster.check()
  t.ok(verdict.ok, verdict.text)
})
