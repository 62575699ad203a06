// Tests what `kabuki chaos run` leaves after a failure, and how a team accepts a finding.

import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import t from 'tap'
import { TraceReader } from '../../lib/runtime/trace/index.js'
import { Client } from '../../lib/testing/client.js'
import { command, until } from '../e2e/cli-cluster-harness.js'
import { assertMode, listRecursively } from '../support/host.js'
import { skipUnlessLong } from '../support/long.js'
import { testdir } from '../support/testdir.js'
import { inputFiles, inputs } from '../unit/tools/manifests/inputs.js'
import { toolsPath } from '../unit/tools/manifests/tools.js'

const kabuki = (cwd, args, { PATH = toolsPath() + delimiter + process.env.PATH, input = '' } = {}) =>
  spawnSync(process.execPath, [command, ...args], {
    cwd,
    input,
    encoding: 'utf8',
    env: { ...process.env, PATH },
    timeout: 400_000
  })

const experiment = `cluster: { nodes: 1, stores: 1 }
manifests: '-'
steps:
  - fault: { action: kill, targets: [pod/db] }
  - wait: { get: pod/db, condition: Ready, where: { 'status.containerStatuses[0].restartCount': 1 } }
  - delete: pod/db
  - wait: { get: pods, count: 0 }
  - expect: { get: pods, count: 1 }
`
const database = `{ apiVersion: v1, kind: Secret, metadata: { name: login }, stringData: { WORD: sesame } }
---
apiVersion: v1
kind: Pod
metadata: { name: db }
spec:
  containers:
    - name: main
      image: busybox
      envFrom: [{ secretRef: { name: login } }]
      env: [{ name: COPY, value: other }, { name: COPY, value: last }]
      command: [sh, -c, 'trap "sleep 1; echo last words; exit" TERM; echo "opened with $WORD"; touch /tmp/up; sleep 999 & wait']
      readinessProbe: { exec: { command: [cat, /tmp/up] }, periodSeconds: 1 }
`

t.test('with --container-output a failure leaves the logs of a deleted pod, and --keep leaves the cluster', async t => {
  const folder = testdir(t, { 'run.yaml': experiment })
  const { stdout, stderr } = kabuki(
    folder,
    ['chaos', 'run', 'run.yaml', '--keep', '--container-output', '-o', 'json'],
    { input: database }
  )
  const [, dataDir] = /kabuki down --data-dir ['"]?(.*?)['"]?$/m.exec(stderr)
  const client = new Client(join(dataDir, 'kubeconfig'))
  try {
    t.equal((await client.list('v1', 'Secret', { namespace: 'default' })).length, 1, 'the cluster outlives the command')
    t.equal(
      (await client.apply(database))[1].spec.containers[0].env.length,
      2,
      'the client also applies a repeated variable'
    )
  } finally {
    client.close()
    kabuki(folder, ['down', '--data-dir', dataDir])
  }
  await until('its data is gone', async () => !existsSync(dataDir))
  const files = join(folder, JSON.parse(stdout).files)
  const names = listRecursively(files)
    .filter(name => name.includes('.') && name !== '.gitignore')
    .sort()
  t.match(
    names.join(' '),
    /^container-logs\/default_db_\w+_main-0\.log \S+main-1\.log events\.txt history\.jsonl run\.trace\.gz$/
  )
  const texts = names.map(name => String((name.endsWith('.gz') ? gunzipSync : String)(readFileSync(join(files, name)))))
  t.match(texts, [/Z opened with sesame\n$/, /Z last words\n$/, /Normal Killing default Pod\/db/, /"what":"fault"/])
  t.ok(new TraceReader().parseChunk(texts[4]).some(({ key }) => key === 'pods/default/db'))
  t.notOk(texts.slice(2).some(text => text.includes('sesame') || text.includes(btoa('sesame'))))
  for (const name of names) assertMode(t, join(files, name), 0o600)
})

const longTest = { skip: skipUnlessLong, timeout: 900_000 }

t.test("a chart's finding can be repeated and accepted, and a new one still fails", longTest, async t => {
  const template = `{{ range .Values.names }}\n---\n${readFileSync('examples/mistakes/one-replica.yaml', 'utf8').replaceAll('web', '{{ . }}')}{{ end }}`
  const chart = {
    'Chart.yaml': 'apiVersion: v2\nname: shop\nversion: 1.0.0',
    'values.yaml': 'names: [web]',
    templates: { 'all.yaml': template }
  }
  const folder = testdir(t, { chart, 'more.yaml': 'names: [web, api]' })
  const args = 'chaos run chart -n shop --scenarios pod-dies'.split(' ')
  const first = kabuki(folder, [...args, '--write-accept', 'known', '--verbose'])
  t.match(first, {
    status: 1,
    stderr: /^running helm template shop chart /,
    stdout: /\nFAILED: 1 of 1 scenario with 1 finding after .*\n$/
  })
  t.match(first.stdout, 'replay   kabuki chaos run chart -n shop --verbose --scenarios pod-dies\n')
  t.equal(kabuki(folder, [...args, '--accept', 'known', '--junit', 'junit.xml']).status, 0)
  t.match(readFileSync(join(folder, 'junit.xml'), 'utf8'), /failures="0".*skipped="1"/)
  const { status, stdout } = kabuki(folder, [...args, '--accept', 'known', '--values', 'more.yaml', '-o', 'json'])
  t.strictSame([status, JSON.parse(stdout).findings.map(({ id }) => id)], [1, ['one-replica:deployment/api.shop']])
})

t.test('the commands print the errors of the table of inputs, and give no verdict', longTest, async t => {
  const folder = testdir(t, inputFiles())
  for (const [name, { error, hasTools }] of Object.entries(inputs).filter(([, input]) => input.error))
    for (const args of [
      ['chaos', 'run', name],
      ['explore', name, '--', process.execPath]
    ]) {
      const { status, stderr } = kabuki(folder, args, hasTools ? {} : { PATH: '' })
      t.match([status, stderr.replace(/\s+/g, ' ')], [2, error], args.join(' '))
    }
})
