// Tests how commands report the impact of a fault. It covers `--wait`, `kabuki up` in the foreground, and `chaos run`
// against a user's workload.

import t from 'tap'
import { skipUnlessLong } from '../support/long.js'
import { testdir } from '../support/testdir.js'
import { command, runNode, TestCluster, until } from './cli-cluster-harness.js'

const skip = skipUnlessLong

t.test('commands report the impact of faults on a cluster with a workload', { skip, timeout: 600_000 }, async t => {
  const cluster = await TestCluster.up({ dataDir: testdir(t), args: ['--nodes', '2'] })
  t.teardown(() => cluster.end('SIGKILL'))
  const chaos = async (commandLine: string) => {
    const args = ['chaos', ...commandLine.split(' '), '--data-dir', cluster.dataDir, '-o', 'json']
    const { code, stdout, stderr } = await runNode([command, ...args], {}, 300_000)
    return { code, stderr, report: stdout === '' ? undefined : JSON.parse(stdout) }
  }
  await cluster.kubectlOk('create', 'deployment', 'web', '--image', 'nginx')
  await cluster.kubectlOk('expose', 'deployment', 'web', '--port', '80')
  await cluster.kubectlOk('rollout', 'status', 'deployment/web')

  await t.test(
    '`chaos --wait` reports the time to each stage of recovery after the store leader is killed',
    async t => {
      const { code, report } = await chaos('kill store:leader --for 2s --wait')
      t.equal(code, 0)
      t.ok(
        report.noticedAfterMs > 0 &&
          report.noticedAfterMs <= report.newLeaderAfterMs &&
          report.newLeaderAfterMs < report.firstWriteAfterMs
      )
      t.ok(report.allWellAfterMs >= 2_000, 'recovery is not reported before the fault has ended')
      t.not(report.newLeader, report.targets[0])
      await until('kabuki up has printed the recovery times', async () =>
        /new leader after .*\nfirst write after .*\nrecovered after/.test(cluster.output)
      )
    }
  )

  await t.test('`chaos --wait` reports the first successful write only after an API outage has ended', async t => {
    for (const fault of [
      'kill apiserver',
      'pause apiserver',
      'cut control-0',
      'pause control-1,control-2',
      'api --fail 503'
    ]) {
      const { report } = await chaos(`${fault} --for 2s --wait`)
      t.ok(report.firstWriteAfterMs >= 1_990, `${fault}: no write succeeds while the fault is active`)
    }
  })

  await t.test("the requests of --wait do not count against an API rule's --times limit", async t => {
    const { report } = await chaos('api --user kubernetes-admin --fail 500 --times 1 --wait --timeout 1s')
    t.match((await chaos(`heal ${report.id}`)).report.done, /never fired/)
  })

  await t.test('`chaos --wait` sends test writes, and none succeeds while the disks of the store are full', async t => {
    // Fill the disks first, because a write that is in flight while they fill may still succeed.
    await chaos('fill-disk control-0,control-1,control-2')
    const { report } = await chaos('pause worker-1/kube-proxy --wait --timeout 1s')
    t.equal(report.firstWriteAfterMs, null, 'no write succeeds while the disks are full')
    t.type(
      (await chaos('heal --all --wait')).report.firstWriteAfterMs,
      'number',
      'a write succeeds after the fault is healed'
    )
  })

  await t.test('`chaos --wait` does not report a removed node as a problem', async t => {
    await cluster.kabukiOk('node', 'add')
    await cluster.kabukiOk('node', 'remove', 'worker-3')
    t.strictSame((await chaos('heal --all --wait')).report.problems, [])
  })

  await t.test('`chaos --wait` times out and leaves the fault active', async t => {
    const { code, report } = await chaos('pause worker-1/kube-proxy --wait --timeout 1s')
    t.equal(code, 1)
    t.hasStrict(report, {
      allWellAfterMs: null,
      isInForce: true,
      problems: [{ text: 'worker-1/kube-proxy is paused' }]
    })
    t.equal((await chaos('heal --all --wait')).code, 0)
  })

  await t.test('`chaos run --probe` reports the Service outage that a pod crash causes', async t => {
    t.match((await chaos('run --probe service/other')).stderr, /there is no such Service. No faults were injected/)
    // The clients of the API check have pods too, which the fault could hit instead.
    const { code, report } = await chaos('run --probe service/web --faults crash --for 2s --seed 1 --no-check')
    t.equal(code, 0)
    const [{ share, outages, longestOutageMs }] = report.probes
    t.ok(share > 0 && share < 1, `some but not all calls succeed (share: ${share})`)
    t.match(
      outages.find(({ lastedMs }: { lastedMs: number }) => lastedMs === longestOutageMs),
      { fault: /^crash of a pod .*pod\/default\/web-/, isOver: true }
    )
    t.strictSame((await chaos('run --faults crash --for 2s --seed 1')).report.drawn, report.drawn)
    await cluster.kubectlOk('delete', 'pods', '--all')
    await cluster.kubectlOk('rollout', 'status', 'deployment/web')
  })

  await t.test('`chaos run` fails if a Deployment has not recovered afterwards', async t => {
    await cluster.kubectlOk('cordon', 'worker-1', 'worker-2')
    const run = chaos('run --no-check --probe service/web --faults slow --for 10s --seed 1')
    await until('the first fault is active', async () => Object.keys((await cluster.status()).slowMs ?? {}).length > 0)
    await cluster.kubectlOk('delete', 'pods', '--all')
    const { code, report } = await run
    t.equal(code, 1)
    t.match(report.violations, [
      { excerpt: /Deployment web: 0 of 1 ready\npod\/web-.*has no node/ },
      { excerpt: /no ready endpoint/ }
    ])
  })
})
