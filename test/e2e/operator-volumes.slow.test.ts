// Tests the volumes that a program gets from its Deployment, and the webhooks of one that issues its own certificate.

import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { explore } from '../../lib/testing/explore/runner/index.js'
import { canMount } from '../../lib/testing/run/linux-namespaces.js'
import { certifyHosts } from '../../lib/testing/run/webhook-services.js'
import { testdir } from '../support/testdir.js'
import { binding, crd, deployment, object, role, site } from '../unit/testing/operator-project-fixture.js'
import { useSharedCluster } from './shared-cluster.js'

const skip = !canMount() && 'this machine allows no mount namespace'
const cluster = await useSharedCluster()

const login = object('v1', 'Secret', 'login', { stringData: { token: 'hunter2-hunter2', user: 'ann' } })
const settings = object('v1', 'ConfigMap', 'settings', { data: { mode: 'fast' }, binaryData: { raw: btoa('bytes') } })

/** Takes the volumes by their mount paths. */
function manifestsWith(volumes, env = []) {
  const entries = Object.entries(volumes)
  const workload = deployment({
    env,
    volumeMounts: entries.map(([mountPath, { subPath }], at) => ({ name: `v${at}`, mountPath, subPath }))
  })
  workload.spec.template.spec.volumes = entries.map(([, { subPath: _, ...volume }], at) => ({
    name: `v${at}`,
    ...volume
  }))
  return [role(), binding(), workload, login, settings]
}

t.test("a program sees its volumes beside the host's files, and the host does not change", { skip }, async t => {
  const host = testdir(t, { covered: { old: 'old' }, own: { token: 'mine' }, neighbour: 'next door' })
  const sources = [
    { secret: { name: 'login', items: [{ key: 'user', path: 'a/b' }] } },
    { configMap: { name: 'none', optional: true } }
  ]
  const volumes = {
    '/kabuki-test': { configMap: { name: 'settings' } },
    '/kabuki-test/nested': { projected: { sources } },
    '/etc/kabuki-test.conf': { configMap: { name: 'settings' }, subPath: 'mode' },
    '/var/run/secrets/kabuki-test': {
      secret: { secretName: 'webhook-cert', items: [{ key: 'tls.crt', path: 'server.pem' }] }
    },
    '/tmp': { emptyDir: {} },
    [`${host}/covered`]: { secret: { secretName: 'login' } },
    [`${host}/own`]: { secret: { secretName: 'absent' } }
  }
  const expected = {
    $CONFIG: 'fast',
    '/kabuki-test/raw': 'bytes',
    '/kabuki-test/nested/a/b': 'ann',
    '/etc/kabuki-test.conf': 'fast',
    '/var/run/secrets/kabuki-test/server.pem': '-----BEGIN CERTIFICATE-----',
    '/var/run/secrets/kubernetes.io/serviceaccount/namespace': 'default',
    'covered/user': 'ann',
    'own/token': 'mine',
    neighbour: 'next door'
  }
  // `ls` prints nothing, because the host's folders must not appear a second time below the program's own.
  const script = `for file in ${Object.keys(expected).join(' ')}; do echo "$(head -n 1 $file)"; done; ls $HOME/../volumes/root/proc; exit 1`
  const rbac = manifestsWith(volumes, [{ name: 'CONFIG', value: '/kabuki-test/mode' }])
  let onExit = () => {}
  const program = await cluster.run(['sh', '-c', script], {
    rbac,
    deployment: true,
    cwd: host,
    start: false,
    onExit: () => onExit()
  })
  for (const start of ['first', 'second']) {
    program.clear()
    await new Promise((resolve, reject) => {
      onExit = resolve
      program.start().catch(reject)
    })
    const lines = [...Object.values(expected), `kabuki: the volume at ${host}/own lacks Secret absent`]
    t.strictSame(program.log.trim().split('\n'), lines, `the ${start} process reads the files`)
  }
  await program.stop()
  t.strictSame(['/kabuki-test', '/etc/kabuki-test.conf', '/var/run/secrets/kabuki-test'].filter(existsSync), [])
  t.strictSame(
    [readdirSync(join(host, 'covered')), readFileSync(join(host, 'neighbour'), 'utf8')],
    [['old'], 'next door']
  )
})

const webhookServer = `const folder = process.argv[1]
  const timer = setInterval(() => {
    if (!['crt', 'key'].every(name => fs.existsSync(folder + '/tls.' + name))) return
    clearInterval(timer)
    const [cert, key] = ['crt', 'key'].map(name => fs.readFileSync(folder + '/tls.' + name))
    https.createServer({ cert, key }, async (request, response) => {
      const { apiVersion, kind, request: { uid } } = JSON.parse(Buffer.concat(await request.toArray()))
      response.setHeader('content-type', 'application/json')
      response.end(JSON.stringify({ apiVersion, kind, response: { uid, allowed: false, status: { message: 'no sites today' } } }))
    }).listen(0, '127.0.0.1')
  }, 20)`

const checks = object('admissionregistration.k8s.io/v1', 'ValidatingWebhookConfiguration', 'checks', {
  webhooks: [
    {
      name: 'sites.example.com',
      admissionReviewVersions: ['v1'],
      sideEffects: 'None',
      timeoutSeconds: 30,
      clientConfig: { service: { name: 'hooks', namespace: 'system' } },
      rules: [{ apiGroups: ['example.com'], apiVersions: ['v1'], operations: ['CREATE'], resources: ['sites'] }]
    }
  ]
})

t.test(
  "webhooks are served with kabuki's certificate, or with one that is stored after the start",
  { skip },
  async t => {
    const { client } = cluster
    const rbac = manifestsWith({ '/kabuki-test': { secret: { secretName: 'own-cert', optional: true } } })
    const options = { crds: [crd()], rbac, webhooks: [checks], deployment: true, namespace: 'own' }
    const first = await cluster.run([process.execPath, '-e', webhookServer, '{dir}'], options)
    await client.until(checks, item => item !== undefined)
    await t.rejects(client.create(site()), /no sites today/)
    const second = await first.replica({ command: [process.execPath, '-e', webhookServer, '/kabuki-test'] })
    t.teardown(() => second.stop())
    await first.stop()
    const { cert, key } = certifyHosts(['hooks.own.svc'], '')
    await client.create({
      ...login,
      metadata: { name: 'own-cert', namespace: 'own' },
      stringData: { 'tls.crt': cert, 'tls.key': key }
    })
    const stored = await client.read(checks)
    t.match(stored.webhooks[0].clientConfig.service, { name: 'hooks', namespace: 'own' })
    stored.webhooks[0].clientConfig.caBundle = btoa(cert)
    await client.replace(stored)
    await client.until(checks, item => item.metadata.generation > 1)
    await t.rejects(client.create(site()), /no sites today/)
  }
)

t.test(
  'a report names the volumes that are missing, and omits the Secret that a failing operator prints',
  { skip },
  async t => {
    const rbac = manifestsWith({
      '/kabuki-test/login': { secret: { secretName: 'login' } },
      '/kabuki-test/cloud': { secret: { secretName: 'cloud' } },
      '/kabuki-test/data': { hostPath: { path: '/data' } }
    })
    const command = ['sh', '-c', 'echo "bad token $(cat /kabuki-test/login/token)"; exit 1']
    const report = await explore({
      command,
      steps: { name: 'site', apply: site() },
      crds: [crd()],
      rbac,
      deployment: true,
      inCluster: false,
      jobs: 1
    })
    t.match(report.notices.join('\n'), /kabuki-test.data needs hostPath.*kabuki-test.cloud lacks Secret cloud/s)
    t.match(report.error.output, 'bad token <secret>')
    t.notMatch(JSON.stringify(report), 'hunter2')
  }
)
