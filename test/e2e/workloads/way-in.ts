// Tests the commands with which users access a pod: exec, cp, port-forward, attach, debug and top. It uses kubectl over
// WebSocket and SPDY, and `@kubernetes/client-node`.

import { type ChildProcess, spawn } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { Exec, KubeConfig, type V1Status } from '@kubernetes/client-node'
import type { Test } from 'tap'
import { kubectlPath } from '../../../build/kubectl-layer.js'
import { kubectlEnv, until } from '../cluster.js'
import type { Place, Topic } from './topic.js'

const pod = (name: string, image: string, command?: readonly string[]) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name, annotations: { 'kabuki.dev/cpu-usage': '250m', 'kabuki.dev/memory-usage': '64Mi' } },
  spec: { terminationGracePeriodSeconds: 0, containers: [{ name, image, ...(command && { command }) }] }
})

/** Spawns kubectl with an open stdin and collects its output. It streams over SPDY if `websockets` is false. */
function begin({ cluster, namespace }: Place, args: readonly string[], websockets = true): ChildProcess & { said: string } {
  const ways = { KUBECTL_REMOTE_COMMAND_WEBSOCKETS: String(websockets), KUBECTL_PORT_FORWARD_WEBSOCKETS: String(websockets) }
  const env = { ...process.env, ...kubectlEnv(cluster.dataDir), ...ways }
  const child = Object.assign(spawn(kubectlPath(), [`--kubeconfig=${cluster.kubeconfig}`, '-n', namespace, ...args], { env }), { said: '' })
  for (const stream of [child.stdout, child.stderr])
    stream?.on('data', (chunk: Buffer) => {
      child.said += chunk
    })
  return child
}

async function run(place: Place, args: readonly string[], input: string, websockets = true): Promise<[code: number | null, said: string]> {
  const child = begin(place, args, websockets)
  child.stdin?.end(input)
  const code = await new Promise<number | null>(resolve => child.on('close', resolve))
  return [code, child.said]
}

async function goIn(t: Test, place: Place, websockets: boolean): Promise<void> {
  const by = websockets ? 'WebSocket' : 'SPDY'
  t.strictSame(
    await run(place, ['exec', '-i', 'box', '--', 'sh'], 'x=5\necho x is $x\nexit 3\n', websockets),
    [3, 'x is 5\ncommand terminated with exit code 3\n'],
    by
  )
  const [there, back] = ['there', 'back'].map(name => join(place.cluster.dataDir, `${name}-${by}`)) as [string, string]
  mkdirSync(there)
  const bytes = Buffer.from(Array.from({ length: 300_000 }, (_, i) => (i * i) >> 3))
  writeFileSync(join(there, 'file'), bytes)
  await run(place, ['cp', there, `box:/tmp/${by}`], '', websockets)
  await run(place, ['cp', `box:/tmp/${by}`, back], '', websockets)
  t.ok(readFileSync(join(back, 'file')).equals(bytes), `${by}: a file is unchanged after cp to the pod and back`)
  const forward = begin(place, ['port-forward', 'pod/web', ':80', '-v=6'], websockets)
  const port = await until('port-forward is listening', async () => /127\.0\.0\.1:(\d+) ->/.exec(forward.said)?.[1])
  t.match(await (await fetch(`http://127.0.0.1:${port}/`)).text(), /Welcome to nginx/, `${by}: port-forward reaches the pod`)
  t.notMatch(forward.said, /fallback/, `${by}: port-forward does not fall back to another protocol`)
  forward.kill()
}

/** Runs a command in the pod through the WebSocket client of `@kubernetes/client-node`. */
function runAsProgram({ cluster, namespace }: Place, command: string[]): Promise<readonly [said: string, status: V1Status]> {
  const config = new KubeConfig()
  config.loadFromFile(cluster.kubeconfig)
  const stdout = new PassThrough()
  let said = ''
  stdout.on('data', chunk => {
    said += chunk
  })
  return new Promise((resolve, reject) => {
    const ended = (status: V1Status): void => resolve([said, status])
    new Exec(config).exec(namespace, 'box', 'box', command, stdout, null, null, false, ended).catch(reject)
  })
}

export const wayIn: Topic = {
  name: 'way in',
  async play(t, place) {
    const { kubectl, apply } = place
    await apply(pod('box', 'busybox', ['sleep', 'infinity']), pod('web', 'nginx'))
    await kubectl('wait', 'pod/box', 'pod/web', '--for=condition=Ready')
    await Promise.all([true, false].map(websockets => goIn(t, place, websockets)))
    const node = await kubectl('get', 'pod/web', '-o=jsonpath={.spec.nodeName}')
    const logs = await kubectl('get', '--raw', `/api/v1/nodes/${node}/proxy/logs/containers/`)
    t.match(logs, `>web_${place.namespace}_web-`, "the node lists the pod's log file")
    const [said, status] = await runAsProgram(place, ['sh', '-c', 'echo hello; exit 2'])
    t.hasStrict([said, status.reason], ['hello\n', 'NonZeroExitCode'], 'client-node receives the output and the exit status')
    const once = ['run', 'once', '-i', '--rm', '--quiet', '--image=busybox', '--restart=Never', '--', 'sh', '-c', 'read x; echo "<$x>"']
    t.match(await run(place, once, 'given\n'), [0, /<given>/], 'kubectl run -i --rm passes stdin to the pod')
    const debugging = ['--image=busybox', '--profile=sysadmin', '--']
    await kubectl('debug', 'box', '-c', 'looker', '--target=box', ...debugging, 'sh', '-c', 'ps | grep -v ps')
    const looked = await until('the ephemeral container has listed the processes', async () =>
      /COMMAND\n.+\n/.exec(await kubectl('logs', 'box', '-c', 'looker'))
    )
    t.match(looked, /^COMMAND\n +1 root +0:00 sleep infinity\n$/, 'an ephemeral container sees the processes of its target')
    const begun = await kubectl('debug', 'node/worker-1', ...debugging, 'chroot', '/host', 'cat', '/etc/hostname')
    const [debugger_ = ''] = /node-debugger-\S+/.exec(begun) ?? []
    t.equal(
      await until('the debug pod has printed the host name', () => kubectl('logs', debugger_)),
      'worker-1\n',
      "a node debug pod sees the node's files"
    )
    t.match(await kubectl('top', 'pod', 'box', '--no-headers'), /^box +250m +64Mi/, "kubectl top reports the pod's CPU and memory usage")
  }
}
