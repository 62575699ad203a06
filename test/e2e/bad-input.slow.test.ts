// Sends invalid requests to one cluster over TLS, both directly and through kubectl, and checks that they change
// nothing. The test then stops the cluster, damages the logs of store members, and starts the cluster again.

import { readdirSync, readFileSync, readlinkSync, statSync, writeFileSync } from 'node:fs'
import * as path from 'node:path'
import t from 'tap'
import { ensurePki } from '../../lib/hosts/threads/index.js'
import { readKubeconfig } from '../../lib/hosts/threads/pki/kubeconfig.js'
import { controlSocketPath } from '../../lib/io/control/node/index.js'
import { assertMode } from '../support/host.js'
import { skipUnlessFileModes, skipUnlessLinux } from '../support/prerequisites.js'
import { testdir } from '../support/testdir.js'
import { badRequests, configMapJson, configMaps, deployments, existingConfigMap, json } from './bad-requests.js'
import { TestCluster, until } from './cli-cluster-harness.js'
import { connectHttp2, type RawRequest, type RawResponse, requestOverHttp1, requestOverHttp2 } from './raw-requests.js'

t.test('a cluster withstands bad input', async t => {
  const dataDir = testdir(t)
  const cluster = await TestCluster.up({ dataDir })
  let running = cluster
  t.teardown(() => running.end('SIGKILL'))
  const admin = readKubeconfig(cluster.kubeconfig)
  const session = connectHttp2(admin)
  const send = (request: RawRequest): Promise<RawResponse> => requestOverHttp2(session, request)
  t.equal(
    (await send({ method: 'POST', path: configMaps, headers: json, body: JSON.stringify(existingConfigMap) })).status,
    201
  )
  const listObjectVersions = async (): Promise<object> => {
    const { json: list } = await send({ path: '/api/v1/configmaps' })
    const { json: deploymentList } = await send({ path: deployments })
    // The cluster creates these ConfigMaps shortly after it starts.
    const systemConfigMaps = ['kube-root-ca.crt', 'extension-apiserver-authentication']
    const testConfigMaps = list.items.filter(({ metadata }) => !systemConfigMaps.includes(metadata.name))
    return [...testConfigMaps, ...deploymentList.items].map(({ metadata }: any) => [
      metadata.namespace,
      metadata.name,
      metadata.resourceVersion
    ])
  }
  const before = await listObjectVersions()

  await t.test("each bad request gets upstream's error over HTTP/1.1 and HTTP/2, and changes nothing", async t => {
    for (const { name, status, reason, message, ...request } of badRequests) {
      for (const protocol of ['HTTP/1.1', 'HTTP/2']) {
        const response = await (protocol === 'HTTP/2' ? send(request) : requestOverHttp1(admin, request)).catch(
          error => error as Error
        )
        if (response instanceof Error) {
          t.fail(`${name}, ${protocol}: ${response.message}`)
          continue
        }
        t.equal(response.status, status, `${name}, ${protocol}: ${response.text.slice(0, 300)}`)
        t.match(response.json?.message ?? response.text, message, name)
        if (reason !== undefined)
          t.hasStrict(response.json, { kind: 'Status', status: 'Failure', reason, code: status }, name)
      }
    }
    t.strictSame(await listObjectVersions(), before, 'nothing was written')
  })

  await t.test('an unknown field causes a warning with fieldValidation=Warn, and none with Ignore', async t => {
    for (const [validation, expectsWarning] of [
      ['Warn', true],
      ['Ignore', false]
    ] as const) {
      const response = await send({
        method: 'POST',
        path: `${configMaps}?dryRun=All&fieldValidation=${validation}`,
        headers: json,
        body: configMapJson('x', { dta: {} })
      })
      t.equal(response.status, 201)
      t.equal(
        /unknown field \\?"dta\\?"/.test(String(response.headers.warning)),
        expectsWarning,
        `${validation}: ${response.headers.warning}`
      )
      t.notOk(response.text.includes('dta'), 'the unknown field is dropped')
    }
    t.strictSame(await listObjectVersions(), before)
  })

  await t.test('kubectl prints its usual error messages for bad input', async t => {
    const file = path.join(dataDir, 'bad.yaml')
    const cases: [body: string, says: RegExp][] = [
      ['a: [1,\nb: {', /error parsing|error converting YAML/],
      ['apiVersion: v1\nkind: ConfigMap\nmetadata: {name: x}\ndta: {a: b}\n', /unknown field "dta"/],
      ['apiVersion: v1\nkind: ConfigMap\nmetadata: {name: Bad_Name}\n', /Invalid value: "Bad_Name"/],
      [
        'apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: x}\nspec: {replicas: three}\n',
        /expected|cannot unmarshal|unmarshal|required/i
      ]
    ]
    for (const [body, expectedMessage] of cases) {
      writeFileSync(file, body)
      const { code, stderr } = await cluster.kubectl('create', '-f', file)
      t.equal(code, 1, body)
      t.match(stderr, expectedMessage)
    }
    t.match((await cluster.kubectl('get', 'nonesuches')).stderr, /the server doesn't have a resource type "nonesuches"/)
    t.match((await cluster.kubectl('get', 'pods', '-l', 'a in (')).stderr, /unable to parse requirement/)
    t.match((await cluster.kubectl('logs', 'nobody')).stderr, /pods "nobody" not found/)
    t.strictSame(await listObjectVersions(), before)
  })

  await t.test(
    'a client without a certificate can read only health and version, and a certificate from another CA gets 401',
    async t => {
      const { server, ca } = admin
      const otherPki = await ensurePki({ directory: testdir(t), nowMs: Date.now() })
      const untrustedClients = [
        { credentials: { server, ca }, status: 403, reason: 'Forbidden', health: 200 },
        {
          credentials: { server, ca, cert: otherPki.admin.certPem, key: otherPki.admin.keyPem },
          status: 401,
          reason: 'Unauthorized',
          health: 401
        }
      ]
      for (const { credentials, status, reason, health } of untrustedClients) {
        const untrustedSession = connectHttp2(credentials)
        for (const path of [configMaps, '/apis', '/openapi/v2', '/metrics', '/api/v1/secrets?watch=1']) {
          const first = await requestOverHttp1(credentials, { path })
          t.equal(first.status, status, path)
          t.hasStrict(first.json, { kind: 'Status', reason }, path)
          t.equal((await requestOverHttp2(untrustedSession, { path })).status, status, path)
        }
        t.equal(
          (
            await requestOverHttp2(untrustedSession, {
              method: 'POST',
              path: configMaps,
              headers: json,
              body: configMapJson('x')
            })
          ).status,
          status
        )
        for (const path of ['/healthz', '/livez', '/readyz', '/version'])
          t.equal((await requestOverHttp1(credentials, { path })).status, health, path)
        untrustedSession.close()
      }
      t.strictSame(await listObjectVersions(), before)
    }
  )

  await t.test('the cluster listens only on loopback', { skip: skipUnlessLinux }, async t => {
    t.ok(listeningAddressesOf(cluster.process.pid as number).length > 0)
    for (const address of listeningAddressesOf(cluster.process.pid as number)) t.match(address, /^127\./)
  })

  await t.test('only the owner can access keys and the control socket', { skip: skipUnlessFileModes }, async t => {
    const exposedFiles = listFiles(dataDir).filter(file => (statSync(file).mode & 0o077) !== 0)
    t.strictSame(
      exposedFiles.filter(file => /key|kubeconfig|sock|segment|disks|snapshot|logs/.test(file)),
      []
    )
    assertMode(t, controlSocketPath(dataDir), 0o600)
    assertMode(t, path.join(dataDir, 'kubeconfig'), 0o600)
  })

  await t.test('a watch from an expired resource version ends with 410', async t => {
    const { json: start } = await send({ path: configMaps })
    // A create gets a 504 if the store stalls for a second, because the API server cannot safely send it again. A
    // client repeats it.
    const write = async (name: string, round: number, mayRepeat = true): Promise<RawResponse> => {
      const request = { headers: json, body: configMapJson(name, { data: { i: String(round) } }) }
      const updated = await send({ ...request, method: 'PUT', path: `${configMaps}/${name}` })
      const response = updated.status === 404 ? await send({ ...request, method: 'POST', path: configMaps }) : updated
      return response.status === 504 && mayRepeat ? write(name, round, false) : response
    }
    const writeFifty = async (round: number): Promise<void> => {
      const responses = await Promise.all(Array.from({ length: 50 }, (_, j) => write(`churn-${j}`, round)))
      t.strictSame(
        responses.filter(({ status }) => status !== 200 && status !== 201).map(({ text }) => text),
        []
      )
    }
    // The watch cache keeps the events of the last 75 s, and at least 100.
    await writeFifty(0)
    await cluster.kabukiOk('clock', 'advance', '80s')
    for (const round of [1, 2, 3]) await writeFifty(round)
    const old = await send({
      path: `${configMaps}?watch=1&timeoutSeconds=2&resourceVersion=${start.metadata.resourceVersion}`
    })
    const first = JSON.parse(old.text.split('\n')[0] as string)
    const status = first.type === 'ERROR' ? first.object : first
    t.match(status, { kind: 'Status', code: 410, reason: 'Expired', message: /too old resource version/ })
  })

  await t.test('the bad input has crashed no actor', async t => {
    const { actors } = await cluster.status()
    t.strictSame(
      actors.filter(({ restarts }) => restarts > 0).map(({ address }) => address),
      []
    )
    t.notMatch(
      readFileSync(path.join(dataDir, 'logs', 'control-0', 'apiserver.log'), 'utf8'),
      /request failed|"failed"/
    )
  })

  await t.test('store members report a corrupt or torn log and recover without data loss', async t => {
    session.close()
    const { json: last } = await requestOverHttp1(admin, { path: `${configMaps}/kept` })
    await cluster.end('SIGTERM')
    corruptMiddle(lastSegmentOf(dataDir, 'control-1'))
    appendTornWrite(lastSegmentOf(dataDir, 'control-2'))
    running = await TestCluster.up({ dataDir })
    const restartedAdmin = readKubeconfig(running.kubeconfig)
    const { json: found } = await requestOverHttp1(restartedAdmin, { path: `${configMaps}/kept` })
    t.strictSame(found, last)
    const log = (member: string): string => readFileSync(path.join(dataDir, 'logs', member, 'store.log'), 'utf8')
    t.match(log('control-1'), /log damaged/)
    t.match(log('control-2'), /torn tail cut/)
    for (let i = 0; i < 20; i++) {
      const response = await requestOverHttp1(restartedAdmin, {
        method: 'POST',
        path: configMaps,
        headers: json,
        body: configMapJson(`after-${i}`)
      })
      t.equal(response.status, 201, response.text)
    }
    await until('the member rejoined', async () => /rejoined/.test(log('control-1')))
    const member = await until('the member has a Raft role', async () =>
      (await running.status()).actors.find(({ address, role }) => address === 'control-1/store' && role !== undefined)
    )
    t.match(member, { state: 'running', role: /follower|leader/ })
  })
})

function listeningAddressesOf(pid: number): string[] {
  const openFiles = new Set<string>()
  for (const fd of readdirSync(`/proc/${pid}/fd`)) {
    try {
      openFiles.add(readlinkSync(`/proc/${pid}/fd/${fd}`))
    } catch {} // The descriptor was closed after it was listed.
  }
  const found: string[] = []
  for (const table of ['tcp', 'tcp6', 'udp', 'udp6']) {
    for (const line of readFileSync(`/proc/${pid}/net/${table}`, 'utf8').trim().split('\n').slice(1)) {
      const [, local = '', , state, , , , , , inode] = line.trim().split(/\s+/)
      if ((table.startsWith('tcp') && state !== '0A') || !openFiles.has(`socket:[${inode}]`)) continue
      const bytes = (local.split(':')[0] as string).match(/../g)?.map(hex => Number.parseInt(hex, 16)) ?? []
      found.push(bytes.length === 4 ? bytes.reverse().join('.') : local)
    }
  }
  return found
}

const listFiles = (directory: string): string[] =>
  readdirSync(directory, { withFileTypes: true, recursive: true })
    .filter(entry => !entry.isDirectory())
    .map(entry => path.join(entry.parentPath, entry.name))

function lastSegmentOf(dataDir: string, machine: string): string {
  const directory = path.join(dataDir, 'disks', machine, 'store')
  const segments = readdirSync(directory)
    .filter(name => /^segment-\d+$/.test(name)) // The directory also holds a spare segment.
    .sort()
  return path.join(directory, segments.at(-1) as string)
}

/** Returns the length of a segment's data, without the preallocated zeros at its end. */
function writtenBytes(bytes: Buffer): number {
  let length = bytes.length
  while (length > 0 && bytes[length - 1] === 0) length--
  return length
}

function corruptMiddle(file: string): void {
  const bytes = readFileSync(file)
  const middle = writtenBytes(bytes) >> 1
  for (let i = middle; i < middle + 16; i++) bytes[i] = (bytes[i] as number) ^ 0xff
  writeFileSync(file, bytes)
}

/**
 * Imitates a write that started but never finished. Truncating the log before its end mark would count as corruption
 * instead.
 */
function appendTornWrite(file: string): void {
  const bytes = readFileSync(file)
  const end = writtenBytes(bytes)
  writeFileSync(file, Buffer.concat([bytes.subarray(0, end), Buffer.from('begun'), bytes.subarray(end)]))
}
