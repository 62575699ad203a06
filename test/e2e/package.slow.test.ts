// Tests the package as users install it. It is installed from its tarball into an empty folder, with no other packages
// present.

import { exec, execFile } from 'node:child_process'
import { existsSync, lstatSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import * as path from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { Script } from 'node:vm'
import t from 'tap'
import { cacheName } from '../../build/bundles/code-cache-loader.js'
import { kubectlPath } from '../../build/kubectl-helm-binaries.js'
import { tsc } from '../../build/paths.js'
import { launchEnv } from '../../lib/runtime/threads/index.js'
import { deadLinks, existsIn, readMarkdownPages } from '../docs/links.js'
import { listRecursively, npmCommand, packResultOf } from '../support/host.js'
import { skipUnlessLong } from '../support/long.js'
import { skipUnlessLinux } from '../support/prerequisites.js'
import { kubectlEnv } from './cli-cluster-harness.js'
import { installNodeJsRelease, listNodeJsReleases } from './nodejs-releases.js'

const checkout = fileURLToPath(new URL('../../../', import.meta.url))
const folder = mkdtempSync(path.join(tmpdir(), 'a package of kabuki '))
t.teardown(() => rmSync(folder, { recursive: true, force: true }))

const { NODE_OPTIONS: _, ...env } = process.env
env.XDG_CACHE_HOME = path.join(folder, 'cache')
const run = (file: string, ...args: string[]) =>
  promisify(execFile)(file, args, { cwd: folder, env, maxBuffer: 1 << 24 })

const packed = await run(...npmCommand, 'pack', checkout, '--ignore-scripts', '--json')
const { filename, unpackedSize } = packResultOf(packed.stdout)
writeFileSync(path.join(folder, 'package.json'), '{}')
await run(...npmCommand, 'install', '--offline', '--no-audit', `./${filename}`)
const installed = path.join(folder, 'node_modules/kabuki')
const listInstalled = (): string[] =>
  listRecursively(path.dirname(installed)).map(name => `${name} ${lstatSync(path.join(installed, '..', name)).mtimeMs}`)
const filesAtFirst = listInstalled()

const script = async (name: string, text: string) => {
  writeFileSync(path.join(folder, name), text)
  return run(process.execPath, name).then(
    ({ stdout }) => stdout,
    ({ stdout }) => stdout
  )
}

function missingNotices(directory: string, packages: readonly string[]): string[] {
  const notices = readFileSync(path.join(directory, 'LICENSES.txt'), 'utf8').split(/\n-{80}\n\n/)
  const works = notices.filter(text => /copyright/i.test(text)).flatMap(text => text.split('\n\n')[0].split('\n'))
  return ['kabuki', 'Kubernetes', 'etcd', ...packages].filter(name => !works.some(work => work.startsWith(`${name} `)))
}

t.test(
  'the package has no dependencies, lists the licenses of bundled code, and stays under its size limit',
  async t => {
    const { dependencies, exports, bin } = JSON.parse(readFileSync(path.join(installed, 'package.json'), 'utf8'))
    t.equal(dependencies, undefined)
    for (const file of [exports['.'].types, exports['.'].default, bin.kabuki])
      t.ok(existsSync(path.join(installed, file)), file)
    const bundled = [
      'msgpackr',
      'piscina',
      'papaparse',
      'modern-tar',
      'file-type',
      'ieee754',
      'fast-xml-parser',
      'smol-toml'
    ]
    t.strictSame(missingNotices(path.join(installed, 'dist/bundle'), [...bundled, 'empty-npm-package']), [
      'empty-npm-package'
    ])
    const caches = listRecursively(installed).filter(name => name.endsWith('.cache'))
    t.strictSame(caches, [], 'it has no code caches, because they fit only one build of Node')
    t.ok(unpackedSize < 36_000_000, `the unpacked size (${unpackedSize} bytes) is under the limit`)
  }
)

t.test('the packaged docs have no dead links, and exclude the pages for maintainers', async t => {
  const exists = existsIn(installed)
  t.strictSame(deadLinks(readMarkdownPages(installed), exists), [])
  t.strictSame(['docs/reference/fidelity/auth.md', 'docs/contributing'].map(exists), [true, false])
})

t.test('a short script can start, use, check, reset and stop a cluster', async t => {
  const output = await script(
    'few-lines.mjs',
    `import { startCluster } from 'kabuki'
    const cluster = await startCluster({ crds: [${JSON.stringify(path.join(checkout, 'examples/envtest-go/crds'))}] })
    const { client } = cluster
    await cluster.reset()
    const widget = { apiVersion: 'example.com/v1', kind: 'Widget', metadata: { name: 'w' }, spec: { size: 'small' } }
    await client.apply('{apiVersion: v1, kind: Pod, metadata: {name: shell}, spec: {containers: [{name: a, image: busybox, command: [sh, -c, "echo hello; sleep 1000"]}]}}')
    const shell = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'shell' } }
    await client.until(shell, pod => pod?.status?.phase === 'Running')
    console.log(await client.request('GET', '/api/v1/namespaces/default/pods/shell/log'))
    console.log((await client.list('v1', 'Pod')).length, await client.read({ ...shell, metadata: { name: 'none' } }).catch(error => error.reason))
    await client.apply([widget, { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'more' } }])
    await client.patch({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'default', labels: { a: 'b' } } })
    const broken = now => now.list('v1', 'Namespace').some(({ metadata }) => metadata.name === 'more') && 'there is more'
    await cluster.chaos.pause('control-0/scheduler')
    await cluster.chaos.kill('worker-1/kubelet', { forMs: 3_600_000 })
    await cluster.chaos.cut('worker-1')
    const judged = [await cluster.check(), await cluster.check({ always: { 'there is no more': broken } })]
    await cluster.reset()
    judged.push(await cluster.check({ always: { 'there is no more': broken } }))
    const roles = await client.list('rbac.authorization.k8s.io/v1', 'ClusterRole')
    const left = [...roles.filter(({ metadata }) => metadata.name === 'admin'), ...(await client.list('v1', 'Pod')), ...(await client.list('v1', 'Namespace')), ...(await client.list(widget.apiVersion, widget.kind))]
    console.log(left.map(({ metadata }) => metadata.name + Object.keys(metadata.labels ?? {}).filter(name => name === 'a')).join(' '))
    await client.until(shell, pod => pod === undefined)
    await client.apply(widget)
    await cluster.stop()
    console.log(cluster.dataDir)
    console.log(judged.map(({ violations }) => violations.map(({ guarantee }) => guarantee)))`
  )
  const [log, , countLine, remaining, dataDir = '/', violations] = output.split('\n')
  t.equal(log, 'hello')
  t.equal(countLine, '1 NotFound')
  t.equal(remaining, 'admin default kube-node-lease kube-public kube-system', 'reset restores the initial objects')
  t.notOk(existsSync(dataDir), 'stop removes the data directory')
  t.equal(
    violations,
    "[ [], [ 'there is no more' ], [] ]",
    'check reports the violated invariant before the reset, and not after it'
  )
})

t.test('the type declarations compile with only the Node types installed', async t => {
  const text = `import { ApiError, startCluster, study } from 'kabuki'
    export const median: number | null | undefined = (await study('a.yaml', { seeds: 1 })).variants[0]?.series.a?.median[0]
    await using cluster = await startCluster({ nodes: 2 })
    const [made] = await cluster.client.apply('kind: ConfigMap')
    await cluster.client.until({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'a' } }, pod => pod?.status?.phase === 'Running')
    await cluster.chaos.kill('store:leader', { forMs: 1, power: true })
    await cluster.chaos.slow(50, 'worker-1')
    // @ts-expect-error: a cut has no such option.
    await cluster.chaos.cut('worker-1', 'worker-2', { power: true })
    console.log(made?.metadata.name, cluster.kubeconfig, ApiError)`
  writeFileSync(path.join(folder, 'typed.ts'), text)
  const typeRoots = [path.join(checkout, 'node_modules/@types')]
  const compilerOptions = {
    module: 'nodenext',
    target: 'es2023',
    lib: ['es2023', 'esnext.disposable'],
    strict: true,
    noEmit: true,
    types: ['node'],
    typeRoots
  }
  writeFileSync(path.join(folder, 'package.json'), '{"type":"module"}')
  writeFileSync(path.join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions, files: ['typed.ts'] }))
  const tscResult = await run(process.execPath, tsc, '-p', '.').catch(error => error)
  t.equal(tscResult.stdout, '')
})

t.test('kabuki/actors works with import and require, and its types have no dependencies', async t => {
  const text = `import { type Actor, defineSystem, start } from 'kabuki/actors'
    const echo: Actor<{ say(text: string): string }> = { init: () => {}, on: { say: (_ctx, _state, text) => text } }
    export const machine = { echo: start(echo) }
    export default defineSystem({ machines: { machine } })`
  const files = ['system.mts', 'system.cts']
  for (const file of files) writeFileSync(path.join(folder, file), text)
  const compilerOptions = {
    module: 'nodenext',
    lib: ['es2022'],
    strict: true,
    declaration: true,
    types: [],
    outDir: 'out'
  }
  writeFileSync(path.join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions, files }))
  const tscResult = await run(process.execPath, tsc, '-p', '.').catch(error => error)
  t.equal(tscResult.stdout, '')
  const both = `import imported from './out/system.mjs'
    import required from './out/system.cjs'
    console.log(Object.keys(imported.machines), Object.keys(required.default.machines))`
  t.equal(await script('both.mjs', both), "[ 'machine' ] [ 'machine' ]\n")
})

t.test('a process can start several clusters at once, and they are cleaned up when it is killed', async t => {
  const output = await script(
    'killed.mjs',
    `import { startCluster } from 'kabuki'
    const clusters = await Promise.all([startCluster(), startCluster()])
    process.stdout.write(clusters.map(({ api, dataDir }) => api + ' ' + dataDir).join(' '), () => process.kill(process.pid, 'SIGKILL'))`
  )
  const [firstApi, firstDir = '/', secondApi, secondDir = '/'] = output.split(' ')
  t.match(firstApi, /^https:/)
  t.not(firstApi, secondApi)
  for (let tries = 0; tries < 4_000 && (existsSync(firstDir) || existsSync(secondDir)); tries++)
    await new Promise(resolve => setTimeout(resolve, 50))
  t.notOk(existsSync(firstDir) || existsSync(secondDir), 'both directories are gone')
})

t.test('the build writes a V8 code cache for the apiserver that covers more code than a cold cache', async t => {
  const bundle = path.join(checkout, 'dist/bundle')
  const cold = new Script(readFileSync(path.join(bundle, 'code-apiserver.js'), 'latin1')).createCachedData().length
  const warm = readFileSync(path.join(bundle, cacheName('apiserver'))).length
  t.ok(warm > 1.2 * cold, `the cache (${warm} bytes) is at least 20% larger than a cold cache (${cold} bytes)`)
})

t.test('startCluster explains why a start failed, also when loaded with require', async t => {
  const output = await script(
    'refused.cjs',
    `const { startCluster } = require('kabuki')
    startCluster({ dataDir: __filename + '/no' }).catch(error => console.log(error.message))`
  )
  t.match(output, /the cluster did not start: .*cannot be used as a data directory/)
})

const link = path.join(folder, 'node_modules/.bin/kabuki')

t.test('the installed command runs the simulator', async t => {
  t.match(
    (await promisify(exec)(`"${link}" sim --workload kv --seeds 2 --for 500ms`, { cwd: folder, env })).stdout,
    /2 seeds/
  )
})

t.test(
  "a program gets exactly the caller's variables and KUBECONFIG, in every run",
  { skip: skipUnlessLinux },
  async t => {
    const caller = {
      PATH: `${path.dirname(process.execPath)}:${env.PATH}`,
      XDG_CACHE_HOME: env.XDG_CACHE_HOME,
      'app.profile': 'test'
    }
    const tuned = { ...caller, MALLOC_TRIM_THRESHOLD_: '131072' }
    const args = [
      'up',
      '--nodes=0',
      '--stores=1',
      '--',
      'node',
      '-p',
      'JSON.stringify({ ...process.env, KUBECONFIG: undefined })'
    ]
    for (const [given, expected] of [
      [launchEnv(caller), caller],
      [tuned, tuned]
    ])
      t.strictSame(JSON.parse((await promisify(execFile)(link, args, { cwd: folder, env: given })).stdout), expected)
  }
)

t.test("a V8 code cache goes to the user's cache folder, and no command changes the installation", async t => {
  const waitForCache = `const isSaved = folder => fs.existsSync(folder) && fs.readdirSync(folder).some(name => name.startsWith('up-'))
    setInterval(() => isSaved('cache/kabuki/code') && process.exit(), 50)
    setTimeout(() => process.exit(1), 120_000)`
  await run(
    process.execPath,
    path.join(installed, 'dist/bundle/launcher.js'),
    'up',
    '--nodes=0',
    '--stores=1',
    '--',
    process.execPath,
    '-e',
    waitForCache
  )
  t.strictSame(listInstalled(), filesAtFirst)
})

t.test('the playground command works when the install path contains a space', async t => {
  await run(process.execPath, path.join(installed, 'dist/bundle/kabuki.js'), 'playground', '--out', 'page')
  t.ok(existsSync(path.join(folder, 'page/index.html')))
  t.strictSame(missingNotices(path.join(folder, 'page'), ['preact', 'yaml', 'msgpackr']), [])
})

const onRealWindows = {
  skip: process.platform !== 'win32' && 'this host cannot run Windows programs',
  timeout: 900_000
}

t.test('on Windows, all checks pass, including the privacy of keys, which Wine cannot show', onRealWindows, async t => {
  writeFileSync(path.join(folder, 'checks.mjs'), readFileSync(path.join(checkout, 'test/platforms/windows/checks.mjs')))
  // kabuki leaves the permissions below LOCALAPPDATA alone, and the temporary folder is usually there.
  const PATH = [path.dirname(kubectlPath()), process.env.PATH].join(path.delimiter)
  const options = { cwd: folder, env: { ...env, PATH, LOCALAPPDATA: path.join(folder, 'local') } }
  const { stdout } = await promisify(execFile)(process.execPath, ['--test-reporter=tap', 'checks.mjs'], options).catch(
    error => error
  )
  t.match(stdout, /^# fail 0\s+# cancelled 0\s+# skipped 0$/m)
})

const longTest = { skip: skipUnlessLong, timeout: 1_800_000 }

t.test(
  'the same tarball runs on every supported Node version, before and after its code cache is written',
  longTest,
  async t => {
    mkdirSync(path.join(folder, 'other'))
    await run('tar', '-xzf', filename, '-C', 'other')
    writeFileSync(
      path.join(folder, 'other/package/try.mjs'),
      `import { startCluster } from 'kabuki'
    const cluster = await startCluster({ stores: 3 })
    const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'a' } }
    await cluster.client.apply({ ...pod, spec: { restartPolicy: 'Never', containers: [{ name: 'a', image: 'busybox', command: ['sh', '-c', 'sleep 2; echo hello'] }] } })
    await cluster.client.until(pod, now => now?.status?.phase === 'Succeeded')
    process.stdout.write(process.version + ' ' + await cluster.client.request('GET', '/api/v1/namespaces/default/pods/a/log'))
    await cluster.stop()`
    )
    for (const release of await listNodeJsReleases()) {
      const node = await installNodeJsRelease(release)
      for (const start of ['first', 'second'])
        t.match(
          (await run(node, 'other/package/try.mjs')).stdout,
          new RegExp(`^v${release}[.\\d]* hello\n$`),
          `the ${start} start on Node ${release} runs a pod`
        )
    }
  }
)

t.test('the package runs under Yarn Plug’n’Play', longTest, async t => {
  const app = mkdtempSync(path.join(tmpdir(), 'kabuki-yarn-'))
  t.teardown(() => rmSync(app, { recursive: true, force: true }))
  for (const [file, text] of Object.entries({ 'package.json': '{}', 'yarn.lock': '' }))
    writeFileSync(path.join(app, file), text)
  const options = {
    cwd: app,
    env: { ...env, YARN_GLOBAL_FOLDER: path.join(app, 'global'), YARN_ENABLE_TELEMETRY: '0' }
  }
  const yarn = (...args: string[]) =>
    promisify(execFile)('npx', ['-y', '-p', '@yarnpkg/cli-dist@4.9.2', 'yarn', ...args], options)
  await yarn('add', `kabuki@file:${path.join(folder, filename)}`)
  t.equal((await yarn('kabuki', 'up', '--ephemeral', '--nodes=1', '--stores=1', '--', 'echo', 'up')).stdout, 'up\n')
  const script = "require('kabuki').startCluster().then(cluster => cluster.stop()).then(() => console.log('up'))"
  t.equal((await yarn('node', '-e', script)).stdout, 'up\n')
})

t.test('the examples in the README run unmodified', longTest, async t => {
  const readme = readFileSync(path.join(installed, 'README.md'), 'utf8')
  const blocksOf = (language: string) =>
    [...readme.matchAll(new RegExp(`^\`\`\`${language}\n(.*?)^\`\`\`$`, 'gms'))].map(([, text]) => text)
  const [[test], [kill]] = [blocksOf('js'), blocksOf('sh')]
  const app = path.join(folder, 'readme')
  mkdirSync(app)
  writeFileSync(path.join(app, 'package.json'), '{}')
  writeFileSync(path.join(app, 'web.test.mjs'), test)
  const [oldest] = await listNodeJsReleases()
  const PATH = [path.dirname(await installNodeJsRelease(oldest)), path.dirname(kubectlPath()), env.PATH].join(
    path.delimiter
  )
  const shell = (text: string) =>
    promisify(execFile)('sh', ['-ec', text], { cwd: app, env: { ...env, ...kubectlEnv(app), PATH } })
  await shell(`npm install ../${filename}`)
  t.teardown(() => shell('test ! -e .kabuki/control.sock || npx kabuki down'))
  await shell('npx --no-install kabuki up --detach')
  t.match(
    (await shell(kill)).stdout,
    /You killed worker-1\..*taint-eviction-controller deleted the pod.*kubelet is down/s
  )
  t.match((await shell('node --version; node --test web.test.mjs')).stdout, new RegExp(`^v${oldest}$.*pass 1$`, 'ms'))
})
