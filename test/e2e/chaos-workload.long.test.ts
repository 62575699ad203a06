// Runs experiments with a workload against a small database, which loses its data when it restarts.

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import t from 'tap'
import { skipUnlessLong } from '../support/long.js'
import { testdir } from '../support/testdir.js'
import { command, runUndisturbed, TestCluster } from './cli-cluster-harness.js'

const options = { skip: skipUnlessLong, timeout: 300_000 }
const base = `manifests:
  - { apiVersion: v1, kind: Service, metadata: { name: db }, spec: { selector: { app: db }, ports: [{ port: 6379 }] } }
  - apiVersion: v1
    kind: Pod
    metadata: { name: db-0, labels: { app: db } }
    spec: { nodeName: worker-1, containers: [{ name: db, image: redis }] }
workload:
  image: redis
  check: set
  env: { HOST: db }
  write: redis-cli -h $HOST sadd values $VALUE
  read: redis-cli -h $HOST smembers values
  timeout: 2s
  settle: 1s
`
const withOwnDatabase = base.replace('name: db, image: redis', 'name: db, image: example.com/db')

/** It speaks enough of the protocol of Redis for one set. */
const database = `import { createServer } from 'node:net'
const values = new Set()
function reply(request) {
  const [, , command, , , , value] = request.split('\\r\\n')
  if (command.toLowerCase() === 'sadd') return values.add(value) && ':1\\r\\n'
  return ['*' + values.size, ...[...values].flatMap(each => ['$' + each.length, each]), ''].join('\\r\\n')
}
createServer(socket => socket.on('error', () => {}).on('data', bytes => socket.write(reply(String(bytes))))).listen(6379)
`

async function startWithDatabase(t, ...args) {
  const folder = mkdtempSync(`${tmpdir()}/kabuki-database-`)
  t.teardown(() => rmSync(folder, { recursive: true }))
  writeFileSync(`${folder}/db.mjs`, database)
  const cluster = await TestCluster.up({ args: [...args, '--image', `example.com/db=${folder}/db.mjs`] })
  t.teardown(() => cluster.end())
  return cluster
}

t.test(
  'clients survive faults, and a second run in the same cluster finds the writes that a restart loses',
  options,
  async t => {
    const cluster = await startWithDatabase(t, '--nodes', '3')
    const directory = testdir(t, {
      'safe.yaml': `${withOwnDatabase}steps:
  - wait: { writes: 10 }
  - drain: worker-2
  - fault: { action: kill, targets: [dns], for: 1s }
  - fault: { action: kill, targets: [worker-3], for: 2s }
  - wait: 3s
  - fault: { action: shutdown, targets: ['worker-2,worker-3'], for: 1s }
  - fault: { action: partition, targets: [{ podFrom: echo db-0 }, worker-1] }
  - wait: 3s
  - { name: the replaced clients write, wait: { writes: 10 } }`,
      'lossy.yaml': `${withOwnDatabase}probes: [{ call: service/db, protocol: tcp }]
steps:
  - expect: { get: daemonsets, count: 1 }
  - wait: { writes: 10 }
  - fault: { action: kill, power: true, targets: [{ nodeFrom: echo db-0 }] }
  - wait: { writes: 10 }
  - fault: { action: kill, targets: ['control-*,worker-*'] }
  - wait: { writes: 10 }`
    })
    const run = (file, ...flags) =>
      runUndisturbed([command, 'chaos', 'run', `${directory}/${file}`, '--data-dir', cluster.dataDir, ...flags])
    const safe = await run('safe.yaml')
    t.equal(safe.code, 0, safe.stdout + safe.stderr)
    const lossy = await run('lossy.yaml', '-o', 'json', '--html', `${directory}/page.html`)
    const { workload, timeline, checks } = JSON.parse(lossy.stdout)
    t.strictSame(
      [lossy.code, timeline, checks.filter(({ result }) => result !== 'passed').map(({ group }) => group)],
      [1, undefined, ['workload']]
    )
    t.match(workload.summary, /were lost, .*before .*the power loss of db-0's node worker-1/)
    t.match(
      readFileSync(`${directory}/page.html`, 'utf8'),
      new RegExp(` ${workload.writes.lost} acknowledged, but lost.*<b>service/db</b>`, 's')
    )
  }
)

t.test('the writes that a stand-in loses are not a finding', options, async t => {
  const steps = `[{ wait: { writes: 10 } }, { fault: { action: kill, targets: [pod/db-0] } }, { wait: { writes: 10 } }]`
  const directory = testdir(t, { 'x.yaml': `${base}cluster: { nodes: 1, stores: 1 }\nsteps: ${steps}` })
  const run = (...args) => runUndisturbed([command, 'chaos', 'run', ...args, '--out', directory])
  const { code, stdout } = await run(`${directory}/x.yaml`, '-o', 'json')
  t.equal(code, 2)
  t.match(JSON.parse(stdout), {
    findings: { length: 0 },
    errors: [/imitates/],
    workload: { observed: [{ name: 'lost' }] }
  })
  t.match(await run('examples/mistakes', '--workload', `${directory}/x.yaml`), {
    code: 2,
    stderr: /add\s+--runtime\s+runc/
  })
})

t.test('containers that run no commands give no verdict', options, async t => {
  const directory = testdir(t, {
    'x.yaml': `${base}  within: 1s\ncluster: { runtime: simulated, nodes: 1, stores: 1 }\nsteps: [{ wait: 5s }]`
  })
  const run = (...flags) => runUndisturbed([command, 'chaos', 'run', `${directory}/x.yaml`, ...flags])
  t.match(await run(), { code: 2, stderr: /simulated\s+containers/ })
  t.match(await run('--sim'), { code: 2, stderr: /remove\s+--sim/ })
})

t.test(
  'only the clients of an isolated node keep its Services, even after it has lost their endpoints',
  options,
  async t => {
    const directory = testdir(t, {
      'x.yaml': `${base.replace('spec: { selector', 'spec: { clusterIP: None, selector')}
cluster: { nodes: 2, stores: 1, nodeGrace: 4s }
probes: [{ call: pod/db-0, command: redis-cli -h db ping, longestOutage: { atLeast: 4s } }]
steps:
  - fault: { action: partition, targets: [{ nodeOf: service/db }] }
  - wait: { get: pod/db-0, condition: Ready=False }
  - { wait: { failover: true }, within: 4s }
  - { wait: { writes: 10 }, within: 20s }`
    })
    const { code, stdout } = await runUndisturbed([
      command,
      'chaos',
      'run',
      `${directory}/x.yaml`,
      '--history',
      directory
    ])
    t.equal(code, 2, stdout)
    t.match(stdout, /only\s+imitates\s+the\s+program\s+of\s+pod\/db-0/)
    t.notMatch(stdout, /FAILED|healthy again/)
    t.match(stdout, /no failover happened within 4.0s.*no failover happened during the partition/s)
    t.match(JSON.parse(readFileSync(`${directory}/x.json`, 'utf8')), [
      { index: 0, time: 0, type: 'invoke', f: 'add' },
      { type: 'ok' }
    ])
  }
)

t.test(
  'a long-lived client that hangs or dies is restarted, and one that prints garbage prevents a pass',
  options,
  async t => {
    const cluster = await startWithDatabase(t, '--nodes', '1', '--stores', '1')
    const client = `while read -r line; do
  value=\${line#*value?:}; value=\${value%%,*}
  case $value in
    null) echo "{\\"type\\":\\"ok\\",\\"value\\":[$(redis-cli -h db smembers values | tr '\\n' , | sed 's/,$//')]}" ;;
    *015) eval "$MISTAKE" ;;
    *) redis-cli -h db sadd values $value >&2 && echo '{"type":"ok"}' ;;
  esac
done`
    const mistakes = [
      ['sleep 1000', 0, /1 indeterminate\s+1 failed: it reached its `timeout`/],
      ['echo crash >&2; exit 3', 0, /1 indeterminate\s+1 failed: the client exited with 3: crash/],
      ['echo hello', 2, /printed `hello`, which is not one line of JSON/],
      [`echo '{"type":"ok"}'`, 1, /1 of \d+ acknowledged writes was lost/]
    ] as const
    const fileOf = mistake =>
      `${withOwnDatabase.replace(/ {2}env: .*\n.*\n.*\n/, '')}  files: [client.sh]\n  client: sh client.sh\n  env: ${JSON.stringify({ MISTAKE: mistake })}\nsteps: [{ wait: { writes: 60 } }]`
    const directory = testdir(t, {
      'client.sh': client,
      ...Object.fromEntries(mistakes.map(([mistake], index) => [`${index}.yaml`, fileOf(mistake)]))
    })
    for (const [index, [mistake, code, stdout]] of mistakes.entries())
      t.match(
        await runUndisturbed([
          command,
          'chaos',
          'run',
          `${directory}/${index}.yaml`,
          '--container-output',
          '--data-dir',
          cluster.dataDir,
          '--out',
          directory
        ]),
        { code, stdout },
        mistake
      )
  }
)
