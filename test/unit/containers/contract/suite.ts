// The tests that every container runtime must pass on a node of a running cluster. A test is skipped if the runtime
// lacks a capability that it needs. The tests in `cases` each have their own pod, and run in parallel.

import { once } from 'node:events'
import * as fs from 'node:fs'
import * as path from 'node:path'
import type { Test } from 'tap'
import type { ContainerStatus, Event, Pod } from '../../../../lib/kubernetes/kinds/index.js'
import type { RuntimeCapabilities } from '../../../../lib/kubernetes/kubelet/index.js'
import { TestCluster, until } from '../../../e2e/cli-cluster-harness.js'
import { isLong } from '../../../support/long.js'

export interface RuntimeUnderTest {
  readonly name: string
  readonly capabilities: RuntimeCapabilities
  readonly busybox: string
  /** A container that has a shell and serves its host name over HTTP on port 8080. Defaults to busybox's httpd. */
  readonly server?: object
  readonly env?: Readonly<Record<string, string>>
}

type Case = readonly [
  title: string,
  needs: keyof RuntimeCapabilities | undefined,
  run: (t: Test, pod: TestPod, server: object) => Promise<void>
]

const sh = (script: string) => ({ command: ['sh', '-c', script] })
const idle = 'trap "exit 0" TERM; while true; do sleep 1 & wait; done'
const serve = (at: string): string =>
  `mkdir -p /tmp/www; hostname >/tmp/www/index.html; exec httpd -f -p ${at} -h /tmp/www`

class TestPod {
  readonly cluster: TestCluster
  readonly name: string
  readonly image: string

  constructor(cluster: TestCluster, name: string, image: string) {
    this.cluster = cluster
    this.name = name
    this.image = image
  }

  async create(container: object = {}, spec: object = {}): Promise<void> {
    const containers = [{ name: 'main', image: this.image, ...sh(idle), ...container }]
    const file = path.join(this.cluster.dataDir, `${this.name}.json`)
    fs.writeFileSync(
      file,
      JSON.stringify({ apiVersion: 'v1', kind: 'Pod', metadata: { name: this.name }, spec: { containers, ...spec } })
    )
    await this.cluster.kubectlOk('create', '-f', file)
  }

  async start(container: object = {}, spec: object = {}): Promise<ContainerStatus> {
    await this.create(container, spec)
    return this.until('is ready', ({ ready }) => ready)
  }

  until(description: string, condition: (status: ContainerStatus) => boolean): Promise<ContainerStatus> {
    return until(`${this.name} ${description}`, async () => {
      const status = ((await this.cluster.get('pod', this.name)) as Pod).status?.containerStatuses?.[0]
      if (status === undefined || !condition(status)) throw new Error(JSON.stringify(status))
      return status
    })
  }

  event(pattern: RegExp): Promise<string> {
    return until(`${this.name} has the event ${pattern}`, async () => {
      const { items } = await this.cluster.get('events', `--field-selector=involvedObject.name=${this.name}`)
      return (items as Event[]).map(({ reason, message }) => `${reason}: ${message}`).find(line => pattern.test(line))
    })
  }

  async run(script: string): Promise<string> {
    return (await this.cluster.kubectlOk('exec', this.name, '--', 'sh', '-c', script)).trim()
  }

  /** Sends an HTTP request through `kubectl port-forward`, and returns the response body. */
  async fetchViaPortForward(port: number): Promise<string> {
    const child = this.cluster.kubectlProcess('port-forward', this.name, `:${port}`)
    try {
      const [line] = await once(child.stdout as NodeJS.ReadableStream, 'data')
      const response = await fetch(`http://${/127\.0\.0\.1:\d+/.exec(String(line))?.[0]}/`)
      return (await response.text()).trim()
    } finally {
      child.kill('SIGKILL')
    }
  }
}

const cases: readonly Case[] = [
  [
    'a killed container restarts, and a deleted pod terminates',
    undefined,
    async (t, pod) => {
      const first = await pod.start()
      await pod.cluster.kabukiOk('chaos', 'kill', `pod/${pod.name}`)
      const second = await pod.until('is restarted', ({ restartCount, ready }) => restartCount === 1 && ready)
      t.equal(second.lastState?.terminated?.exitCode, 137)
      t.not(second.containerID, first.containerID)
      await pod.cluster.kubectlOk('delete', 'pod', pod.name)
    }
  ],
  [
    'a malformed image name is rejected',
    undefined,
    async (t, pod) => {
      await pod.create({ image: 'No Image' })
      const { state } = await pod.until('waits', ({ state }) => state?.waiting?.reason === 'InvalidImageName')
      t.match(state?.waiting?.message, 'invalid reference format')
    }
  ],
  [
    'an exited container reports its exit code, termination message and log',
    'programs',
    async (t, pod) => {
      const script = 'echo $WORD $(hostname); echo last >/dev/termination-log; exit 3'
      await pod.create({ ...sh(script), env: [{ name: 'WORD', value: 'hello' }] }, { restartPolicy: 'Never' })
      const { state } = await pod.until('has ended', ({ state }) => state?.terminated !== undefined)
      t.hasStrict(state?.terminated, { exitCode: 3, reason: 'Error', message: 'last\n' })
      t.equal(await pod.cluster.kubectlOk('logs', pod.name), `hello ${pod.name}\n`)
    }
  ],
  [
    'probes, hooks, commands and port-forward reach a container',
    'programs',
    async (t, pod, server) => {
      const probes = { startupProbe: { tcpSocket: { port: 8080 }, periodSeconds: 1, failureThreshold: 200 } }
      const lifecycle = { postStart: { exec: sh('echo hooked >/tmp/hook') } }
      await pod.start({
        ...server,
        ...probes,
        readinessProbe: { httpGet: { port: 8080 }, periodSeconds: 1 },
        lifecycle
      })
      t.equal(await until('the hook has run', () => pod.run('cat /tmp/hook')), 'hooked')
      t.hasStrict(await pod.cluster.kubectl('exec', pod.name, '--', 'sh', '-c', 'echo out; exit 7'), {
        code: 7,
        stdout: 'out\n'
      })
      t.equal(await pod.fetchViaPortForward(8080), pod.name)
    }
  ],
  [
    'an image that runs as root is rejected under runAsNonRoot',
    'programs',
    async (t, pod) => {
      await pod.create({ securityContext: { runAsNonRoot: true } })
      t.ok(await pod.event(/image will run as root/))
    }
  ],
  [
    'volumes reflect ConfigMap updates and the files that an init container wrote',
    'volumes',
    async (t, pod) => {
      await pod.cluster.kubectlOk('create', 'configmap', pod.name, '--from-literal=key=one')
      const volumes = [
        { name: 'config', configMap: { name: pod.name } },
        { name: 'shared', emptyDir: {} }
      ]
      const volumeMounts = volumes.map(({ name }) => ({ name, mountPath: `/${name}` }))
      const initContainers = [{ name: 'init', image: pod.image, ...sh('cp /config/key /shared/copy'), volumeMounts }]
      await pod.start({ volumeMounts }, { volumes, initContainers })
      await pod.cluster.kubectlOk('patch', 'configmap', pod.name, '-p', '{"data":{"key":"two"}}')
      t.ok(await until('the file changes', async () => (await pod.run('cat /shared/copy /config/key')) === 'onetwo'))
    }
  ],
  [
    'a pull reports the image size, the node lists the image, and a missing tag causes a back-off',
    'registries',
    async (t, pod) => {
      const { imageID } = await pod.start({ imagePullPolicy: 'Always' })
      t.match(imageID, /\/test\/busybox@sha256:[0-9a-f]{64}$/)
      t.match(await pod.event(/^Pulled: /), /Image size: [1-9]\d+ bytes/)
      const listed = async () =>
        JSON.stringify((await pod.cluster.get('node', 'worker-1')).status.images).includes(pod.image)
      await until('the node lists it', listed)
      await pod.cluster.kubectlOk('set', 'image', `pod/${pod.name}`, `main=${pod.image}0`)
      t.ok(await pod.until('backs off', ({ state }) => state?.waiting?.reason === 'ImagePullBackOff'))
    }
  ],
  [
    'port-forward reaches a server that listens only on localhost',
    'namespaces',
    async (t, pod) => {
      await pod.start({
        ...sh(serve('127.0.0.1:80')),
        readinessProbe: { exec: sh('wget -qO- 127.0.0.1'), periodSeconds: 1 }
      })
      t.equal(await pod.fetchViaPortForward(80), pod.name)
    }
  ]
]

/**
 * Checks which volumes and logs survive each kind of node restart. The init container adds a character to a file in
 * each volume, and the main container prints the files.
 */
async function restartNode(t: Test, pod: TestPod, { name, capabilities }: RuntimeUnderTest): Promise<void> {
  const { cluster } = pod
  await cluster.kubectlOk('delete', 'pods', '--all', '--force')
  const volumes = [
    { name: 'disk', emptyDir: {} },
    { name: 'host', hostPath: { path: '/kept' } },
    { name: 'memory', emptyDir: { medium: 'Memory' } }
  ]
  const volumeMounts = volumes.map(({ name }) => ({ name, mountPath: `/${name}` }))
  const initContainers = [
    { name: 'init', image: pod.image, ...sh('for v in disk host memory; do printf x >>/$v/f; done'), volumeMounts }
  ]
  const main = { ...sh(`echo $(cat /disk/f),$(cat /host/f),$(cat /memory/f); ${idle}`), volumeMounts }
  await pod.start(main, { volumes, initContainers, restartPolicy: 'OnFailure' })
  const log = (...flags: string[]): Promise<string> =>
    until('it has a log', async () => (await cluster.kubectlOk('logs', pod.name, ...flags)) || undefined)
  const runtime = capabilities.programs ? [`kill worker-1/${name === 'runc' ? 'runc' : 'shim'}`] : []
  const faults = [
    'kill worker-1',
    ...(isLong ? ['kill worker-1 --power', ...runtime, 'terminate worker-1 --for 1s'] : [])
  ]
  for (const [index, fault] of faults.entries()) {
    const before = capabilities.programs ? await log() : ''
    await cluster.kabukiOk('chaos', ...fault.split(' '))
    const { lastState } = await pod.until(
      `restarts after ${fault}`,
      ({ restartCount, ready }) => restartCount === index + 1 && ready
    )
    const isWiped = fault.startsWith('terminate')
    t.equal(lastState?.terminated?.exitCode, isWiped || runtime.includes(fault) ? 137 : 255, fault)
    t.equal(
      (await cluster.get('pod', pod.name)).status.initContainerStatuses[0].restartCount,
      index + 1,
      'the init container runs again'
    )
    if (!capabilities.programs) continue
    const persisted = 'x'.repeat(isWiped ? 1 : index + 2)
    t.equal(await log(), `${persisted},${persisted},x\n`)
    t.equal((await cluster.kubectl('logs', pod.name, '--previous')).stdout, isWiped ? '' : before)
  }
  if (!capabilities.programs) return
  if (isLong) {
    const before = await log()
    await cluster.kabukiOk('chaos', 'shutdown', 'worker-1')
    await until('the node is off', async () => (await cluster.kubectl('logs', pod.name)).code !== 0)
    await cluster.kabukiOk('chaos', 'resume', 'worker-1')
    t.equal(await log(), before, 'a pod keeps its log after a graceful node shutdown')
  }
  await cluster.kubectlOk('delete', 'pod', pod.name)
  await until(
    'the files of deleted pods are removed',
    async () => fs.readdirSync(`${cluster.dataDir}/disks/worker-1/pods`).length === 0
  )
}

export async function runtimeContract(t: Test, runtime: RuntimeUnderTest): Promise<void> {
  const { name, capabilities, busybox, server = sh(serve('8080')), env = {} } = runtime
  const cluster = await TestCluster.up({
    args: ['--runtime', name, '--nodes', '1', ...(isLong ? ['--zones', 'a'] : [])],
    env
  })
  t.teardown(async () => {
    await cluster.end()
    cluster.remove()
  })
  await t.test('containers meet the runtime contract', async t => {
    t.jobs = cases.length
    for (const [index, [title, needs, run]] of cases.entries()) {
      const skip = needs !== undefined && !capabilities[needs] && `${name} lacks the capability ${needs}`
      void t.test(title, { skip }, t => run(t, new TestPod(cluster, `case-${index}`, busybox), server))
    }
  })
  await t.test('a restarted kubelet adopts its running containers', async t => {
    const pod = new TestPod(cluster, 'survivor', busybox)
    const { containerID } = await pod.start()
    await cluster.kabukiOk('chaos', 'kill', 'worker-1/kubelet')
    await new TestPod(cluster, 'newcomer', busybox).start()
    t.hasStrict(await pod.until('is ready', ({ ready }) => ready), { containerID, restartCount: 0 })
    const [survivor, newcomer] = await Promise.all(['survivor', 'newcomer'].map(name => cluster.get('pod', name)))
    t.not(survivor.status.podIP, newcomer.status.podIP)
  })
  await t.test('a restarted node keeps its on-disk volumes and logs', t =>
    restartNode(t, new TestPod(cluster, 'keeper', busybox), runtime)
  )
}
