// Tests token authentication. Two pods read the API as their service account, one with the official client and one with
// curl. Tokens from Secrets and from a token file are also tested.

import { devNull } from 'node:os'
import * as path from 'node:path'
import t from 'tap'
import { testdir } from '../support/testdir.js'
import { TestCluster, until } from './cli-cluster-harness.js'

const clientUrl = import.meta.resolve('@kubernetes/client-node')

const listerSource = `import { readFileSync } from 'node:fs'
import { CoreV1Api, KubeConfig } from ${JSON.stringify(clientUrl)}
export default async ({ log, pod, signal }) => {
  const config = new KubeConfig()
  config.loadFromCluster()
  const { items } = await config.makeApiClient(CoreV1Api).listNamespacedPod({ namespace: pod.namespace })
  log('pods', items.map(({ metadata }) => metadata.name).sort().join())
  for (let seen; !signal.aborted; await new Promise(resolve => setTimeout(resolve, 50))) {
    const colour = readFileSync('/settings/colour', 'utf8')
    if (colour !== seen) log('colour', (seen = colour))
  }
}`

const script = `cd /var/run/secrets/kubernetes.io/serviceaccount
at=https://$KUBERNETES_SERVICE_HOST:$KUBERNETES_SERVICE_PORT
for what in pods secrets; do
  curl -s --cacert ca.crt -H "Authorization: Bearer $(cat token)" $at/api/v1/namespaces/$(cat namespace)/$what
  echo
done
sleep 1000`

const manifest = {
  apiVersion: 'v1',
  kind: 'List',
  items: [
    { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'settings' }, data: { colour: 'red' } },
    {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'shell' },
      spec: { containers: [{ name: 'c', image: 'curlimages/curl', command: ['sh', '-c', script] }] }
    },
    // This pod comes second, because it must find the other one in its first list.
    {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'lister' },
      spec: {
        containers: [{ name: 'c', image: 'lister', volumeMounts: [{ name: 's', mountPath: '/settings' }] }],
        volumes: [{ name: 's', configMap: { name: 'settings' } }]
      }
    },
    ...['default', 'nobody'].map(name => ({
      apiVersion: 'v1',
      kind: 'Secret',
      type: 'kubernetes.io/service-account-token',
      metadata: { name: `of-${name}`, annotations: { 'kubernetes.io/service-account.name': name } }
    }))
  ]
}

t.test('clients authenticate with tokens from pods, Secrets and a token file', async t => {
  const directory = testdir(t, {
    'lister.mjs': listerSource,
    'all.json': JSON.stringify(manifest),
    'users.csv': '\uFEFFann-token,ann,1,"devs,system:masters"\r\n'
  })
  const file = (name: string): string => path.join(directory, name)
  const args = [
    '--nodes',
    '1',
    '--stores',
    '1',
    '--image',
    `lister=${file('lister.mjs')}`,
    '--token-auth-file',
    file('users.csv')
  ]
  const cluster = await TestCluster.up({ dataDir: file('data'), args })
  t.teardown(() => cluster.end('SIGKILL'))
  await cluster.kubectlOk('create', 'rolebinding', 'view', '--clusterrole=view', '--serviceaccount=default:default')
  await cluster.kubectlOk('apply', '-f', file('all.json'))
  const waitForLog = (pod: string, pattern: RegExp): Promise<string> =>
    until(`${pod} logs ${pattern}`, async () => {
      const { stdout } = await cluster.kubectl('logs', pod)
      return pattern.test(stdout) && stdout
    })

  await t.test(
    'a module in a pod lists pods with the official client, and sees updates to a mounted ConfigMap',
    async t => {
      t.match(await waitForLog('lister', /colour red/), /^pods lister,shell$/m)
      await cluster.kubectlOk('patch', 'configmap', 'settings', '-p', '{"data":{"colour":"blue"}}')
      await waitForLog('lister', /colour blue/)
    }
  )

  await t.test('curl in a pod with the view role can list pods but not Secrets', async t => {
    const log = await waitForLog('shell', /"code": ?403/)
    t.match(log, /"kind": ?"PodList"/)
    t.match(log, /User \\"system:serviceaccount:default:default\\" cannot list resource \\"secrets\\"/)
  })

  await t.test(
    'a service account Secret gets a working token, and is deleted if its account does not exist',
    async t => {
      const token = await until(
        'the token is there',
        async () => (await cluster.get('secret', 'of-default')).data?.token
      )
      const server = await cluster.kubectlOk('config', 'view', '-o', 'jsonpath={.clusters[0].cluster.server}')
      const whoAmI = (bearerToken: string) => {
        const connectionArgs = [
          '--kubeconfig',
          devNull,
          '--server',
          server,
          '--insecure-skip-tls-verify',
          '--token',
          bearerToken
        ]
        return cluster.kubectl(...connectionArgs, 'auth', 'whoami')
      }
      const bearerToken = Buffer.from(token, 'base64').toString()
      t.match(await whoAmI(bearerToken), { code: 0, stdout: /system:serviceaccount:default:default/ })
      await cluster.kubectlOk('delete', 'secret', 'of-default')
      t.match(await whoAmI(bearerToken), { code: 1, stderr: /Unauthorized/ })
      await until('the Secret of the missing account is deleted', async () =>
        (await cluster.kubectl('get', 'secret', 'of-nobody')).stderr.includes('NotFound')
      )
      t.match(
        await whoAmI('ann-token'),
        { code: 0, stdout: /ann[\s\S]*system:masters/ },
        'a user from the token file is authenticated'
      )
    }
  )
})
