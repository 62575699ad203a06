// Walks through a typical user's session on one cluster with the real kubectl. The test then kills each control plane
// component, a node and the whole process, and checks that the cluster recovers.

import { get } from 'node:http'
import { join } from 'node:path'
import t from 'tap'
import { canBindLowPorts } from '../support/host.js'
import { isLong } from '../support/long.js'
import { testdir } from '../support/testdir.js'
import { hostPortOf, storeLeaderOf, TestCluster, until } from './cli-cluster-harness.js'
import { assertGearResourceIntact, createGearResource } from './gear-custom-resource.js'

const deployment = 'nginx'

/** Opens a new connection for each request, because a Service picks its backend per connection. */
const fetchPage = (url: string): Promise<string | false> =>
  new Promise((resolve, reject) => {
    const request = get(url, { agent: false, timeout: 10_000 }, response => {
      let text = ''
      response.setEncoding('utf8').on('data', (chunk: string) => {
        text += chunk
      })
      response.on('end', () => resolve(response.statusCode === 200 && text))
    })
    request.on('timeout', () => request.destroy(new Error('no answer')))
    request.on('error', reject)
  })

t.test('a typical user session works with the real kubectl', async t => {
  const cluster = await TestCluster.up()
  t.teardown(async () => {
    await cluster.end('SIGKILL')
    cluster.remove()
  })
  const waitForRollout = (): Promise<string> => cluster.kubectlOk('rollout', 'status', `deployment/${deployment}`)
  let nodePort = 0
  const fetchFromNodePort = async () => fetchPage(`http://127.0.0.1:${await hostPortOf(cluster, nodePort)}/`)

  await t.test('nodes are Ready', async t => {
    const nodes = await cluster.get('nodes')
    t.equal(nodes.items.length, 3)
    t.match(await cluster.kubectlOk('get', 'nodes'), /worker-1 +Ready/)
  })

  await t.test('each component runs in its own thread, and a controller without work is not started', async t => {
    const { actors, threads } = await cluster.status()
    const expected = [
      'control-0/store',
      'control-1/store',
      'control-2/store',
      'control-0/apiserver',
      'control-0/controller-manager'
    ]
    const nodeComponents = [1, 2, 3].flatMap(number => [`worker-${number}/kubelet`, `worker-${number}/kube-proxy`])
    const components = [...expected, 'control-0/scheduler', ...nodeComponents, 'root/fabric']
    const ids = components.map(address => {
      const thread = actors.find(actor => actor.address === address)?.thread
      return threads.find(({ name }) => name === thread)?.threadId
    })
    t.notOk(
      ids.includes(undefined),
      `every component runs: ${components.filter((_, index) => ids[index] === undefined)}`
    )
    t.equal(new Set(ids).size, components.length, 'thread ids are distinct')
    const unnamed = components.filter(address => !threads.some(({ name }) => name === address))
    t.strictSame(unnamed, [], 'each thread has the name of its component')
    t.notOk(actors.some(({ address }) => address === 'control-0/deployment-controller'))
  })

  await t.test('a new Deployment rolls out', async t => {
    await cluster.kubectlOk('create', 'deployment', deployment, '--image=nginx', '--replicas=3', '--port=80')
    t.match(await waitForRollout(), /successfully rolled out/)
    const { actors } = await cluster.status()
    t.ok(
      actors.some(({ address }) => address.includes('deployment')),
      'the deployment controller has been started'
    )
  })

  await t.test('an exposed Deployment responds on the NodePort, the cluster IP and a pod IP', async t => {
    await cluster.kubectlOk('expose', 'deployment', deployment, '--type=NodePort', '--port=80')
    const service = await cluster.get('service', deployment)
    nodePort = service.spec.ports[0].nodePort
    const pods = await cluster.get('pods', '-l', `app=${deployment}`)
    t.match(await until('the NodePort serves the page', fetchFromNodePort), /nginx/i)
    const urls = canBindLowPorts ? [`http://${service.spec.clusterIP}/`, `http://${pods.items[0].status.podIP}/`] : []
    for (const url of urls) t.match(await until(url, () => fetchPage(url)), /nginx/i, url)
    const seen = new Set<string>()
    await until('all three pods respond', async () => {
      const text = await fetchFromNodePort()
      for (const pod of pods.items) if (text !== false && text.includes(pod.metadata.name)) seen.add(pod.metadata.name)
      return seen.size === 3
    })
  })

  await t.test('kubectl set image, rollout undo and scale update the pods of a Deployment', async t => {
    await cluster.kubectlOk('set', 'image', `deployment/${deployment}`, 'nginx=nginx:1.27')
    t.match(await waitForRollout(), /successfully rolled out/)
    const images = async (): Promise<string[]> =>
      (await cluster.get('pods', '-l', `app=${deployment}`)).items
        .filter((pod: any) => pod.metadata.deletionTimestamp === undefined)
        .map((pod: any) => pod.spec.containers[0].image)
    t.strictSame(await images(), ['nginx:1.27', 'nginx:1.27', 'nginx:1.27'])
    t.match(await cluster.kubectlOk('rollout', 'history', `deployment/${deployment}`), /1[\s\S]*2/)
    await cluster.kubectlOk('rollout', 'undo', `deployment/${deployment}`)
    await waitForRollout()
    t.strictSame(await images(), ['nginx', 'nginx', 'nginx'])
    await cluster.kubectlOk('scale', 'deployment', deployment, '--replicas=5')
    await waitForRollout()
    t.equal((await images()).length, 5)
    await cluster.kubectlOk('scale', 'deployment', deployment, '--replicas=3')
    await until('3 pods are left', async () => (await images()).length === 3)
  })

  await t.test('kubectl logs, describe and explain print the expected output', async t => {
    const pods = await cluster.get('pods', '-l', `app=${deployment}`)
    await until('the request is logged', async () => {
      await fetchFromNodePort()
      return (await cluster.kubectlOk('logs', pods.items[0].metadata.name)).includes('GET /')
    })
    const described = await cluster.kubectlOk('describe', 'pod', pods.items[0].metadata.name)
    t.match(described, /Status: +Running/)
    t.match(described, /Scheduled[\s\S]*Successfully assigned/)
    t.match(await cluster.kubectlOk('describe', 'deployment', deployment), /NewReplicaSet/)
    t.match(await cluster.kubectlOk('explain', 'deployment.spec.replicas'), /FIELD: replicas <integer>/)
  })

  await t.test('logs -f shows lines as they are written', async t => {
    await cluster.kubectlOk(
      'run',
      'ticker',
      '--image=busybox',
      '--',
      'sh',
      '-c',
      'i=0; while true; do i=$((i+1)); echo tick $i; sleep 0.3; done'
    )
    await cluster.kubectlOk('wait', '--for=condition=Ready', 'pod/ticker')
    const follow = cluster.kubectlProcess('logs', '-f', 'ticker')
    let seen = ''
    follow.stdout?.setEncoding('utf8').on('data', (text: string) => {
      seen += text
    })
    // The script never exits, so any line that arrives must have been streamed while it was running.
    for (const tick of [1, 2, 3, 4]) await until(`tick ${tick}`, async () => seen.includes(`tick ${tick}\n`))
    t.equal((await cluster.get('pod', 'ticker')).status.phase, 'Running')
    follow.kill()
    await cluster.kubectlOk('delete', 'pod', 'ticker')
  })

  await t.test('invalid input produces the same errors as upstream', async t => {
    const unknown = await cluster.kubectl('get', 'pod', 'nobody')
    t.match(unknown.stderr, /Error from server \(NotFound\): pods "nobody" not found/)
    const duplicate = await cluster.kubectl('create', 'deployment', deployment, '--image=nginx')
    t.match(duplicate.stderr, /AlreadyExists|already exists/)
    const negative = await cluster.kubectl('scale', 'deployment', deployment, '--replicas=-1')
    t.not(negative.code, 0)
    const pending = await cluster.kubectl(
      'run',
      'giant',
      '--image=nginx',
      '--overrides={"spec":{"containers":[{"name":"giant","image":"nginx","resources":{"requests":{"cpu":"1000"}}}]}}'
    )
    t.equal(pending.code, 0, pending.stderr)
    await until('describe shows why the pod is pending', async () =>
      (await cluster.kubectlOk('describe', 'pod', 'giant')).includes('Insufficient cpu')
    )
    await cluster.kubectlOk('delete', 'pod', 'giant')
  })

  await t.test('server-side apply takes over from client-side apply, and removes omitted fields', async t => {
    const apply = (data: object, ...flags: string[]): Promise<string> => {
      const map = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'settings' }, data }
      return cluster.kubectlOk(
        'apply',
        ...flags,
        '-f',
        join(testdir(t, { 'map.json': JSON.stringify(map) }), 'map.json')
      )
    }
    await apply({ a: '1', b: '2' })
    await apply({ a: '1', b: '2' }, '--server-side')
    await apply({ a: '1' }, '--server-side')
    t.strictSame((await cluster.get('configmap', 'settings')).data, { a: '1' })
  })

  await t.test('a custom resource can be defined and created', t => createGearResource(t, cluster))

  for (const power of isLong ? [false, true] : [true]) {
    await t.test(`writes continue after the store leader is killed${power ? ' with its power' : ''}`, async t => {
      const leader = await storeLeaderOf(cluster)
      await cluster.kubectlOk('create', 'configmap', `before-${power}`, '--from-literal=a=b')
      await cluster.kabukiOk('chaos', 'kill', leader.address, ...(power ? ['--power'] : []))
      const startedMs = performance.now()
      // Each attempt has its own name, because a failed create may still have taken effect.
      let attempts = 0
      await until('a write succeeds', () =>
        cluster.kubectlOk('create', 'configmap', `after-${power}-${++attempts}`, '--from-literal=a=b')
      )
      t.comment(
        `writes went on ${Math.round(performance.now() - startedMs)} ms after the kill (kubectl's own time included)`
      )
      t.equal(
        (await cluster.kubectl('get', 'configmap', `before-${power}`)).code,
        0,
        'the acknowledged write is not lost'
      )
      await assertGearResourceIntact(t, cluster)
      // The member may have won the election that its death caused, so either role is correct.
      const member = await until('the member is back in a later term', async () =>
        (await cluster.status()).actors.find(
          ({ address, role, term }) =>
            address === leader.address && ['follower', 'leader'].includes(role) && term > leader.term
        )
      )
      t.equal(member.restarts, leader.restarts + 1, 'the member has restarted exactly once')
    })
  }

  await t.test('killing the apiserver ends kubectl get -w, and later requests succeed', async t => {
    const watch = cluster.kubectlProcess('get', 'pods', '-w')
    const ended = new Promise<void>(resolve => watch.once('exit', () => resolve()))
    await new Promise<void>(resolve => watch.stdout?.once('data', () => resolve()))
    await cluster.kabukiOk('chaos', 'kill', 'control-0/apiserver')
    await ended
    const startedMs = performance.now()
    await until('kubectl get succeeds', async () => (await cluster.kubectl('get', 'pods')).code === 0)
    t.comment(`answered ${Math.round(performance.now() - startedMs)} ms after`)
  })

  await t.test('rollouts still work after the scheduler and the controller-manager are killed', async t => {
    await cluster.kabukiOk('chaos', 'kill', 'control-0/scheduler')
    await cluster.kabukiOk('chaos', 'kill', 'control-0/controller-manager')
    await cluster.kubectlOk('create', 'deployment', 'late', '--image=nginx', '--replicas=2')
    t.match(await cluster.kubectlOk('rollout', 'status', 'deployment/late'), /successfully rolled out/)
  })

  await t.test('a killed node becomes NotReady, its pods are rescheduled, and it recovers when resumed', async t => {
    const tolerate = ['not-ready', 'unreachable'].map(taint => ({
      key: `node.kubernetes.io/${taint}`,
      operator: 'Exists',
      effect: 'NoExecute',
      tolerationSeconds: 2
    }))
    const patch = { spec: { template: { spec: { tolerations: tolerate } } } }
    await cluster.kubectlOk('patch', 'deployment', deployment, '-p', JSON.stringify(patch))
    await waitForRollout()
    const pods = await cluster.get('pods', '-l', `app=${deployment}`)
    const victim = pods.items.find((pod: any) => pod.metadata.deletionTimestamp === undefined).spec.nodeName
    await cluster.kabukiOk('chaos', 'kill', victim, '--stay-down')
    // A grace period that is short enough to wait for would also expire for healthy nodes on a busy machine.
    await cluster.kabukiOk('clock', 'advance', '1m')
    await until(`${victim} is NotReady`, async () => /NotReady/.test(await cluster.kubectlOk('get', 'node', victim)))
    await until('its pods run elsewhere', async () => {
      const { items } = await cluster.get('pods', '-l', `app=${deployment}`)
      const elsewhere = items.filter(
        (pod: any) =>
          pod.spec.nodeName !== victim &&
          pod.status.conditions?.some((c: any) => c.type === 'Ready' && c.status === 'True')
      )
      return elsewhere.length >= 3
    })
    t.match(await until('the NodePort serves the page', fetchFromNodePort), /nginx/i)
    await cluster.kabukiOk('chaos', 'resume', victim)
    await until(`${victim} is Ready`, async () =>
      /worker-\d +Ready/.test(await cluster.kubectlOk('get', 'node', victim))
    )
  })

  await t.test('no acknowledged write is lost when the process is killed with SIGKILL and restarted', async t => {
    const names: string[] = []
    for (let i = 0; i < 5; i++) {
      await cluster.kubectlOk('create', 'configmap', `kept-${i}`, `--from-literal=i=${i}`)
      names.push(`kept-${i}`)
    }
    const uid = (await cluster.get('deployment', deployment)).metadata.uid
    await cluster.end('SIGKILL')
    const restarted = await TestCluster.up({ dataDir: cluster.dataDir })
    t.teardown(() => restarted.end('SIGKILL'))
    for (const name of names) t.equal((await restarted.kubectl('get', 'configmap', name)).code, 0, name)
    t.equal((await restarted.get('deployment', deployment)).metadata.uid, uid)
    await assertGearResourceIntact(t, restarted)
    await restarted.kubectlOk('rollout', 'status', `deployment/${deployment}`)
    const rejected = await cluster.kabuki('up')
    t.not(rejected.code, 0, 'a second cluster on the same data directory is rejected')
    t.match(rejected.stderr, /already runs/)
    t.equal(await restarted.end('SIGTERM'), 0, 'the cluster exits cleanly on SIGTERM')
  })
})
