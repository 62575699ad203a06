// Plants marked Secrets, runs every command that writes a file on both hosts, and searches all that they wrote.

import { execFile, execFileSync } from 'node:child_process'
import { cpSync, existsSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { gunzipSync } from 'node:zlib'
import t from 'tap'
import { kubectlPath } from '../../build/kubectl-helm-binaries.js'
import { Client } from '../../lib/index.js'
import { assertMode, listRecursively } from '../support/host.js'
import { reservePorts } from '../support/reservations.js'
import { testdir } from '../support/testdir.js'
import { command, kubectlEnv, type Output, run, until } from './cli-cluster-harness.js'

/** Every planted value has this word. The rest of a value says where it was planted. */
const mark = 'zqmarked'

/** Base64 encodes a word in one of three ways, depending on its offset. */
const forms = [
  mark,
  ...[0, 1, 2].map(offset =>
    btoa(' '.repeat(offset) + mark).slice(Math.ceil((4 * offset) / 3), Math.floor((4 * (offset + mark.length)) / 3))
  )
]

const metadata = (name: string) => ({ name, namespace: 'default', labels: { app: name } })
const secret = {
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: {
    ...metadata('db'),
    annotations: { 'kubectl.kubernetes.io/last-applied-configuration': `${mark}-annotation` }
  },
  data: { TOKEN: btoa(`a${mark}-data`) },
  stringData: { PW: `${mark}-string`, DIR: `/${mark}-path` }
}
const envFrom = [{ secretRef: { name: 'db' } }]
// No search for the value itself finds what this prints.
const print = 'echo "$PW" | base64; echo "login failed: $PW" | tr - _; echo "$PW" | tr - _ >&2'
const failing = { exec: { command: ['sh', '-c', `${print}; exit 1`] } }
const sleeps = { command: ['sleep', '1000'] }
const podSpec = (container: object) => ({
  terminationGracePeriodSeconds: 1,
  containers: [{ name: 'app', image: 'busybox', envFrom, ...container }],
  volumes: [{ name: 'data', emptyDir: {} }]
})
const pod = (name: string, container: object) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: metadata(name),
  spec: podSpec(container)
})
const crashes = { ...failing.exec, terminationMessagePolicy: 'FallbackToLogsOnError' }
const expands = { ...sleeps, volumeMounts: [{ name: 'data', mountPath: '/data', subPathExpr: '$(DIR)' }] }
const leakingPods = [
  pod('crashes', crashes),
  pod('expands', expands),
  pod('runs', { command: ['$(PW)'] }),
  pod('probed', { ...sleeps, readinessProbe: { ...failing, periodSeconds: 1 } }),
  pod('hooked', { ...sleeps, lifecycle: { postStart: failing } })
]
const deployment = (name: string, container: object) => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: metadata(name),
  spec: {
    selector: { matchLabels: { app: name } },
    template: { metadata: { labels: { app: name } }, spec: podSpec(container) }
  }
})

const failsLater = `echo >>/tmp/calls; [ $(wc -l </tmp/calls) -lt 5 ] || { ${print}; exit 1; }`
const cluster = { nodes: 1, stores: 1, timing: 'quick' }
const patchStep = { patch: 'secret/db', with: { stringData: { NEW: `${mark}-patch` } } }
const steps = [
  { apply: leakingPods },
  patchStep,
  { wait: '3s' },
  { expect: { get: 'secret/db', where: { 'data.PW': btoa(secret.stringData.PW) } } },
  { expect: { get: 'secret/db', where: { 'data.TOKEN': btoa(`${mark}-expected`) } } }
]
const workload = { image: 'busybox', check: 'set', write: 'true', read: 'true', within: '1s' }
const study = {
  cluster,
  manifests: [secret],
  steps: [{ apply: [pod('expands', expands)] }, patchStep, { wait: '1s' }]
}

const inputs = {
  'experiment.yaml': { cluster, manifests: [secret], diagnose: true, steps },
  'condition.yaml': {
    cluster,
    manifests: [secret],
    steps: [
      { apply: [pod('expands', expands)] },
      { wait: '3s' },
      { expect: { get: 'pods', where: { 'status.containerStatuses[0].state.waiting.message': 'none' } } }
    ]
  },
  'malformed.yaml': {
    cluster,
    manifests: [{ ...secret, stringData: { PW: [`${mark}-malformed`] } }],
    steps: [{ wait: '1s' }]
  },
  'command.yaml': {
    cluster,
    manifests: [secret, pod('client', sleeps)],
    probes: [{ name: 'login', call: 'pod/client', command: failsLater, answered: { atLeast: '100%' } }],
    steps: [{ wait: { failedCalls: 1 } }]
  },
  'workload.yaml': {
    cluster,
    manifests: [secret],
    workload: {
      ...workload,
      env: [{ name: 'PW', valueFrom: { secretKeyRef: { name: 'db', key: 'PW' } } }],
      write: `${print}; exit 127`
    },
    steps: [{ wait: '1s' }]
  },
  'study.yaml': {
    ...study,
    vary: { 'secret/db.stringData.PW': [`${mark}-object`], 'steps[1].with.stringData.NEW': [`${mark}-vary`] }
  },
  'app.yaml': {
    apiVersion: 'v1',
    kind: 'List',
    items: [secret, deployment('crashes', { ...crashes, readinessProbe: { tcpSocket: { port: 1 } } })]
  },
  'simulated-app.yaml': {
    apiVersion: 'v1',
    kind: 'List',
    items: [secret, deployment('expands', expands), deployment('web', sleeps)]
  }
}

function textOf(file: string): string {
  const bytes = readFileSync(file)
  return (bytes[0] === 0x1f && bytes[1] === 0x8b ? gunzipSync(bytes) : bytes).toString('latin1')
}

function leaksIn(name: string, text: string): string[] {
  const positions = forms.map(form => text.indexOf(form)).filter(position => position >= 0)
  return positions.map(position => `${name}: ${text.slice(Math.max(0, position - 150), position + 40)}`)
}

/** Messages are recorded only while a trace is being saved. */
async function execWhile(saving: Promise<void>, dataDir: string): Promise<void> {
  const args = [`--kubeconfig=${join(dataDir, 'kubeconfig')}`, 'exec', 'probed', '--', 'echo', `${mark}-argument`]
  let isSaved = false
  const saved = saving.finally(() => (isSaved = true))
  while (!isSaved) await run(kubectlPath(), args, kubectlEnv(dataDir))
  await saved
}

t.test('no file that a command writes has the value of a Secret', async t => {
  const project = testdir(t, { in: { node_modules: {} }, out: {} })
  const inProject = (name: string) => join(project, name)
  for (const [name, content] of Object.entries(inputs)) writeFileSync(inProject(`in/${name}`), JSON.stringify(content))
  cpSync('examples/explore', inProject('in'), { recursive: true })
  writeFileSync(inProject('in/steps/0-secret.yaml'), JSON.stringify(secret))
  symlinkSync(process.cwd(), inProject('in/node_modules/kabuki'), 'junction')
  execFileSync('git', ['init', '--quiet'], { cwd: project })

  const leaks: string[] = []
  const env = { ...process.env, XDG_CACHE_HOME: inProject('cache') }
  const start = (args: readonly string[]) =>
    new Promise<Output>(done =>
      execFile(process.execPath, [command, ...args], { cwd: project, env }, (error, stdout, stderr) =>
        done({ code: Number(error?.code ?? 0), stdout, stderr })
      )
    )
  const named: string[] = []
  /** Each file in `out` exists before, and everyone can read it. */
  async function kabuki(line: string, expected: RegExp = /^/): Promise<void> {
    const args = line.split(' ')
    const files = args.filter(arg => /^out\/.*\./.test(arg) && !named.includes(arg))
    for (const file of files) writeFileSync(inProject(file), '', { mode: 0o644 })
    named.push(...files)
    const { stdout, stderr } = await start(args)
    t.match(stdout + stderr, expected, line)
    leaks.push(...leaksIn(line, stdout + stderr))
  }
  const reports = (name: string) => `--html out/${name}.html --junit out/${name}.xml`
  const hidden = /not\s+shown\s+without\s+--container-output/

  // A live cluster, whose Secret is gone before anything is saved.
  const port = await reservePorts(2)
  t.teardown(() => start(['down']))
  await kabuki(`up --detach --timing quick --nodes 1 --stores 1 --port ${port} --page-port ${port + 1}`)
  const client = new Client(inProject('.kabuki/kubeconfig'))
  for (const object of [secret, ...leakingPods]) await client.apply(object)
  await until('the API shows what the pods have printed, as upstream does', async () => {
    const texts = [await client.list('v1', 'Event', {}), await client.list('v1', 'Pod', {})].map(list =>
      JSON.stringify(list)
    )
    return texts.every(text => text.includes(`${mark}_string`) && text.includes(`${mark}-path`))
  })
  await client.delete(secret)
  client.close()
  const saving = kabuki('trace save out/live.trace.gz --for 1s', /saved/)
  await execWhile(saving, inProject('.kabuki'))
  await kabuki('trace save out/spans.json --format otlp', /saved/)
  await kabuki('store save out/store.backup')
  await kabuki('chaos run --for 2s --history history', /seed/)
  await kabuki('down')

  await kabuki(`chaos run in/experiment.yaml --trace out/threads.trace ${reports('threads')} -o json`, hidden)
  await kabuki(
    `chaos run in/experiment.yaml --sim --out debug --trace out/sim.trace.gz ${reports('sim')}`,
    /another value/
  )
  await kabuki(`chaos run in/condition.yaml --sim ${reports('condition')}`, hidden)
  await kabuki(`chaos run in/malformed.yaml --sim ${reports('malformed')}`, hidden)
  await kabuki(`chaos run in/command.yaml ${reports('command')}`, hidden)
  await kabuki(`chaos run in/workload.yaml ${reports('workload')}`, hidden)
  // On a busy machine, kabuki gives no reason why the pods did not start. The simulator always gives one.
  const hiddenOrBusy = new RegExp(`${hidden.source}|too\\s+busy`)
  await kabuki(`chaos run in/app.yaml --scenarios pod-dies --no-patches ${reports('app')}`, hiddenOrBusy)
  await kabuki(
    `chaos run in/simulated-app.yaml --sim --scenarios pod-dies --no-patches --out scenarios --save saved ${reports('simulated-app')}`,
    hidden
  )
  await kabuki('study in/study.yaml --seeds 1 --html out/study.html -o csv', /secret value 1/)
  await kabuki('study in/study.yaml --seeds 1 --threads -o json', /secret value 1/)
  await kabuki('playground in/study.yaml --out sites/study', /ready/)
  await kabuki('playground out/threads.trace --out sites/trace', /ready/)
  const oldRecord = { what: 'object', atUs: 0, revision: 1, key: 'secrets/default/db', object: secret }
  const oldHeader = { what: 'trace', version: 2, source: 'simulator', title: 'An earlier release', beganMs: 0 }
  writeFileSync(inProject('in/old.trace'), `${JSON.stringify(oldHeader)}\n${JSON.stringify(oldRecord)}\n`)
  await kabuki('playground in/old.trace --out sites/old', /ready/)
  await kabuki(
    'explore in/steps --crds in/crd.yaml --patience 500ms --jobs 2 --plan kill:2-change:patch:configmaps:shop:1 --junit out/explore.xml -- node in/operator.mjs',
    /explore.state-\w+\.trace/
  )

  // These commands see no Secret of a user.
  const history = resolve('test/unit/tools/checkers/histories/api-duplicate-uid.jsonl')
  cpSync(history, inProject('in/history.jsonl'))
  await kabuki('check in/history.jsonl --html out/check.html --trace out/check.trace')
  cpSync('examples/actors/lock.ts', inProject('in/lock.ts'))
  await kabuki('sim in/lock.ts --seed 1 --trace out/actors.trace --junit out/actors.xml')

  rmSync(inProject('in'), { recursive: true })
  const files = listRecursively(project).filter(
    name => !/^(\.git|cache)\//.test(name) && !name.endsWith('.gitignore') && statSync(inProject(name)).isFile()
  )
  const isPrivateData = (name: string) =>
    /^\.kabuki\/(disks|logs)\/|^out\/store\.backup$|^saved\/.*manifests.*\.yaml$/.test(name)
  for (const name of files.filter(name => !isPrivateData(name))) leaks.push(...leaksIn(name, textOf(inProject(name))))
  t.strictSame(leaks, [])
  t.not(leaksIn('', textOf(inProject('out/store.backup'))).length, 0, 'the search finds a Secret where there is one')

  const written = [
    ...named,
    '.kabuki/chaos/experiment/run.trace.gz',
    'debug/experiment/events.txt',
    'sites/study/saved.trace'
  ]
  t.strictSame(
    written.filter(name => !existsSync(inProject(name)) || statSync(inProject(name)).size === 0),
    []
  )
  t.match(textOf(inProject('out/live.trace.gz')), 'Readiness probe failed: (not shown)')
  t.match(textOf(inProject('sites/old/saved.trace')), '"TOKEN":"(not shown)"')
  for (const name of files.filter(name => !/^(sites|\.kabuki\/(disks|pki))\//.test(name)))
    assertMode(t, inProject(name), 0o600)

  const staged = execFileSync('git', ['ls-files', '--others', '--exclude-standard'], { cwd: project, encoding: 'utf8' })
  const isOfUser = (name: string) =>
    /^(out|sites|saved)\//.test(name) && !(name.startsWith('saved/') && isPrivateData(name))
  t.strictSame(
    staged.split('\n').filter(name => name !== '' && !isOfUser(name)),
    [],
    'git ignores all state'
  )
})
