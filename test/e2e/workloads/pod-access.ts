// Tests the commands with which users access a pod: exec, cp, port-forward, attach, debug and top. It uses kubectl over
// WebSocket and SPDY, and `@kubernetes/client-node`.

import { type ChildProcess, spawn } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { PassThrough } from 'node:stream'
import { Exec, KubeConfig, type V1Status } from '@kubernetes/client-node'
import type { Test } from 'tap'
import { kubectlPath } from '../../../build/kubectl-helm-binaries.js'
import { kubectlEnv, until } from '../cli-cluster-harness.js'
import type { ScenarioContext, WorkloadScenario } from './scenario.js'

const pod = (name: string, image: string, command?: readonly string[]) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name, annotations: { 'kabuki.dev/cpu-usage': '250m', 'kabuki.dev/memory-usage': '64Mi' } },
  spec: { terminationGracePeriodSeconds: 0, containers: [{ name, image, ...(command && { command }) }] }
})

/** Spawns kubectl with an open stdin and collects its output. It streams over SPDY if `websockets` is false. */
function spawnKubectl(
  { cluster, namespace }: ScenarioContext,
  args: readonly string[],
  websockets = true
): ChildProcess & { output: string } {
  const protocolEnv = {
    KUBECTL_REMOTE_COMMAND_WEBSOCKETS: String(websockets),
    KUBECTL_PORT_FORWARD_WEBSOCKETS: String(websockets)
  }
  const env = { ...process.env, ...kubectlEnv(cluster.dataDir), ...protocolEnv }
  const child = Object.assign(
    spawn(kubectlPath(), [`--kubeconfig=${cluster.kubeconfig}`, '-n', namespace, ...args], {
      env,
      cwd: cluster.dataDir
    }),
    {
      output: ''
    }
  )
  for (const stream of [child.stdout, child.stderr])
    stream?.on('data', (chunk: Buffer) => {
      child.output += chunk
    })
  return child
}

async function runKubectl(
  context: ScenarioContext,
  args: readonly string[],
  input: string,
  websockets = true
): Promise<[code: number | null, said: string]> {
  const child = spawnKubectl(context, args, websockets)
  child.stdin?.end(input)
  const code = await new Promise<number | null>(resolve => child.on('close', resolve))
  return [code, child.output]
}

async function testStreamingCommands(t: Test, context: ScenarioContext, websockets: boolean): Promise<void> {
  const protocol = websockets ? 'WebSocket' : 'SPDY'
  t.strictSame(
    await runKubectl(context, ['exec', '-i', 'box', '--', 'sh'], 'x=5\necho x is $x\nexit 3\n', websockets),
    [3, 'x is 5\ncommand terminated with exit code 3\n'],
    protocol
  )
  const [uploadDir, downloadDir] = ['there', 'back'].map(name =>
    join(context.cluster.dataDir, `${name}-${protocol}`)
  ) as [string, string]
  mkdirSync(uploadDir)
  const bytes = Buffer.from(Array.from({ length: 300_000 }, (_, i) => (i * i) >> 3))
  writeFileSync(join(uploadDir, 'file'), bytes)
  // kubectl would take the drive of an absolute Windows path for a pod.
  await runKubectl(context, ['cp', basename(uploadDir), `box:/tmp/${protocol}`], '', websockets)
  await runKubectl(context, ['cp', `box:/tmp/${protocol}`, basename(downloadDir)], '', websockets)
  t.ok(
    readFileSync(join(downloadDir, 'file')).equals(bytes),
    `${protocol}: a file is unchanged after cp to the pod and back`
  )
  const forward = spawnKubectl(context, ['port-forward', 'pod/web', ':80', '-v=6'], websockets)
  const port = await until('port-forward is listening', async () => /127\.0\.0\.1:(\d+) ->/.exec(forward.output)?.[1])
  t.match(
    await (await fetch(`http://127.0.0.1:${port}/`)).text(),
    /Welcome to nginx/,
    `${protocol}: port-forward reaches the pod`
  )
  t.notMatch(forward.output, /fallback/, `${protocol}: port-forward does not fall back to another protocol`)
  forward.kill()
}

/** Runs a command in the pod through the WebSocket client of `@kubernetes/client-node`. */
function execWithClientNode(
  { cluster, namespace }: ScenarioContext,
  command: string[]
): Promise<readonly [said: string, status: V1Status]> {
  const config = new KubeConfig()
  config.loadFromFile(cluster.kubeconfig)
  const stdout = new PassThrough()
  let output = ''
  stdout.on('data', chunk => {
    output += chunk
  })
  return new Promise((resolve, reject) => {
    const onExit = (status: V1Status): void => resolve([output, status])
    new Exec(config).exec(namespace, 'box', 'box', command, stdout, null, null, false, onExit).catch(reject)
  })
}

export const podAccess: WorkloadScenario = {
  name: 'pod-access',
  title: 'exec, cp, port-forward, attach, debug and top work on a pod',
  async run(t, context) {
    const { kubectl, apply } = context
    await apply(pod('box', 'busybox', ['sleep', 'infinity']), pod('web', 'nginx'))
    await kubectl('wait', 'pod/box', 'pod/web', '--for=condition=Ready')
    await Promise.all([true, false].map(websockets => testStreamingCommands(t, context, websockets)))
    const node = await kubectl('get', 'pod/web', '-o=jsonpath={.spec.nodeName}')
    const logs = await kubectl('get', '--raw', `/api/v1/nodes/${node}/proxy/logs/containers/`)
    t.match(logs, `>web_${context.namespace}_web-`, "the node lists the pod's log file")
    const [output, status] = await execWithClientNode(context, ['sh', '-c', 'echo hello; exit 2'])
    t.hasStrict(
      [output, status.reason],
      ['hello\n', 'NonZeroExitCode'],
      'client-node receives the output and the exit status'
    )
    const runOnceArgs = [
      'run',
      'once',
      '-i',
      '--rm',
      '--quiet',
      '--image=busybox',
      '--restart=Never',
      '--',
      'sh',
      '-c',
      'read x; echo "<$x>"'
    ]
    t.match(
      await runKubectl(context, runOnceArgs, 'given\n'),
      [0, /<given>/],
      'kubectl run -i --rm passes stdin to the pod'
    )
    const debugArgs = ['--image=busybox', '--profile=sysadmin', '--']
    await kubectl('debug', 'box', '-c', 'looker', '--target=box', ...debugArgs, 'sh', '-c', 'ps | grep -v ps')
    const processList = await until('the ephemeral container has listed the processes', async () =>
      /COMMAND\n.+\n/.exec(await kubectl('logs', 'box', '-c', 'looker'))
    )
    t.match(
      processList,
      /^COMMAND\n +1 root +0:00 sleep infinity\n$/,
      'an ephemeral container sees the processes of its target'
    )
    const debugOutput = await kubectl('debug', 'node/worker-1', ...debugArgs, 'chroot', '/host', 'cat', '/etc/hostname')
    const [debuggerPod = ''] = /node-debugger-\S+/.exec(debugOutput) ?? []
    t.equal(
      await until('the debug pod has printed the host name', () => kubectl('logs', debuggerPod)),
      'worker-1\n',
      "a node debug pod sees the node's files"
    )
    t.match(
      await kubectl('top', 'pod', 'box', '--no-headers'),
      /^box +250m +64Mi/,
      "kubectl top reports the pod's CPU and memory usage"
    )
  }
}
