// Runs the experiments in examples/databases against Debian's etcd, PostgreSQL and Redis.

import { execSync } from 'node:child_process'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import t from 'tap'
import { skipUnlessLong } from '../support/long.js'
import { fuseSkipReason } from '../support/root.js'
import { testdir } from '../support/testdir.js'
import { command, runUndisturbed } from './cli-cluster-harness.js'
import { containerSkipReason } from './containers/host-requirements.js'
import { operatorManifests, operatorWorkload } from './redis-failover-operator.js'

const folder = 'examples/databases'
/** Real containers keep real time, so the partitions of three nodes take six minutes, or more if busy. */
const scenariosMsMax = 1_200_000
/** What each experiment must find. The safe ones find nothing. */
const findings = {
  'etcd-linearizable-reads.yaml': undefined,
  'etcd-partition.yaml': undefined,
  'etcd-serializable-reads.yaml': /the partition of etcd-\d.* read \d+/,
  'postgres-async-commit.yaml': /lost.* power loss of worker-1/,
  'postgres-defaults.yaml': undefined,
  'redis-appendfsync-always.yaml': undefined,
  'redis-appendfsync-no.yaml': /lost, .* the power loss of redis-0/,
  'redis-long-lived-clients.yaml': undefined,
  'redis-sentinel-partition.yaml': /lost, .*during (or after )?the partition of redis-\d/
}

t.test(
  'the unsafe databases fail their check, and their safe twins pass',
  { skip: skipUnlessLong || containerSkipReason() },
  async t => {
    t.strictSame(
      fs.readdirSync(folder).filter(name => name.endsWith('.yaml')),
      Object.keys(findings)
    )
    const env = { XDG_CACHE_HOME: fs.mkdtempSync(`${tmpdir()}/kabuki-databases-`) }
    t.teardown(() => fs.rmSync(env.XDG_CACHE_HOME, { recursive: true, force: true }))
    execSync(`sh ${folder}/image.sh | '${process.execPath}' '${command}' image load`, {
      env: { ...process.env, ...env },
      stdio: 'pipe'
    })
    for (const [file, finding] of Object.entries(findings)) {
      const skip = !/^etcd|sentinel/.test(file) && fuseSkipReason()
      await t.test(file, { skip }, async t => {
        const { code, stdout } = await runUndisturbed([command, 'chaos', 'run', `${folder}/${file}`, '-o', 'json'], env)
        const { workload, errors } = JSON.parse(stdout)
        t.strictSame([code, errors], [finding ? 1 : 0, []])
        t.match(workload, finding ? { result: 'failed', summary: finding } : { result: 'passed' })
        if (!finding) t.ok(workload.failures.length > 0, 'the clients noticed the fault')
      })
    }
    await t.test('the scenarios hit the primary that an operator has created, until it has failed over', async t => {
      const directory = testdir(t, {
        'app.json': JSON.stringify(operatorManifests),
        'workload.json': JSON.stringify(operatorWorkload)
      })
      const flags = [
        '--runtime',
        'runc',
        '--workload',
        `${directory}/workload.json`,
        '--scenarios',
        'replica-lag,partition,api-down'
      ]
      const { stdout } = await runUndisturbed(
        [command, 'chaos', 'run', `${directory}/app.json`, ...flags, '--out', directory, '-o', 'json'],
        env,
        scenariosMsMax
      )
      const { findings, scenarios, errors } = JSON.parse(stdout)
      t.strictSame(
        [errors, findings.map(({ id }) => id).sort()],
        [[], ['lost-writes:partition', 'lost-writes:replica-lag']]
      )
      for (const { report } of scenarios.slice(0, 2))
        t.match(report, {
          probes: [{ name: 'service/db:6379' }],
          workload: { summary: /during (or after )?the partition of/, failovers: [{ writes: 'resumed' }] }
        })
    })
  }
)
