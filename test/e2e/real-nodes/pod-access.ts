// Tests kubectl logs, exec, port-forward and top for pods on a real node. Exec and port-forward are tested over each
// streaming protocol.

import { once } from 'node:events'
import { KubeConfig } from '@kubernetes/client-node'
import type { Test } from 'tap'
import { WebSocket } from 'ws'
import type { LabCluster } from './multi-machine-cluster.js'

export async function testLogs(t: Test, site: LabCluster): Promise<void> {
  await site.startShellPod()
  // The kubelet serves requests only after its serving certificate has been signed.
  t.equal(await site.until('the log of the pod can be read', () => site.kubectl('logs', 'box')), 'one\ntwo\n')
  t.match(await site.kubectl('logs', 'box', '--tail=1', '--timestamps'), /^\d{4}-\S+ two\n$/)
  const follower = site.controlPlane.start(site.kubectlCommand('logs', '-f', 'box'))
  await follower.waitForOutput(/two/)
  await site.kubectl('exec', 'box', '--', 'sh', '-c', 'echo three >/proc/1/fd/1')
  t.ok(await follower.waitForOutput(/three/), 'logs -f streams new lines')
  await follower.stop()
  t.match(await site.tryKubectl(['logs', 'box', '--previous']), {
    status: 1,
    stderr: /previous terminated container .* not found/
  })
}

export async function testExec(t: Test, site: LabCluster): Promise<void> {
  await site.startShellPod()
  await site.until('the kubelet serves', () => site.kubectl('exec', 'box', '--', 'echo', 'ok'))
  for (const [protocol, websockets] of [
    ['WebSocket v5', 'true'],
    ['SPDY', 'false']
  ]) {
    const env = { KUBECTL_REMOTE_COMMAND_WEBSOCKETS: websockets }
    const script = 'wc -c; echo aside >&2; exit 3'
    const result = await site.tryKubectl(['exec', '-v=6', '-i', 'box', '--', 'sh', '-c', script], {
      env,
      input: 'x'.repeat(300_000)
    })
    t.match(
      result,
      { status: 3, stdout: /^300000\n$/, stderr: /aside\n/ },
      `${protocol}: exec delivers all of stdin, and returns stdout, stderr and the exit code`
    )
    t.notMatch(result.stderr, /fallback/, `${protocol}: exec does not fall back to another protocol`)
    // The kubelet closes the connection right after it sends the exit status, so a race in a proxy could lose the
    // status.
    const shortCommands = `for i in $(seq 20); do ${site.kubectlCommand('exec', 'box', '--', 'echo', 'brief').join(' ')}; done`
    t.equal(
      await site.controlPlane.run(shortCommands, { env }),
      'brief\n'.repeat(20),
      `${protocol}: short-lived commands complete with their output`
    )
    const line = site.kubectlCommand('exec', '-it', 'box', '--', 'tty').join(' ')
    t.match(
      await site.controlPlane.run(['script', '-qec', line, '/dev/null'], { env }),
      /\/dev\/pts\/\d/,
      `${protocol}: exec -it allocates a terminal`
    )
  }
  const config = new KubeConfig()
  config.loadFromFile(site.kubeconfig)
  const credentials = {}
  await config.applyToHTTPSOptions(credentials)
  const { ca, cert, key } = credentials as Record<string, Buffer>
  const url = `${site.url}/api/v1/namespaces/default/pods/box/exec?command=hostname&stdout=true`
  const socket = new WebSocket(url, 'v4.channel.k8s.io', { ca, cert, key })
  const channels = ['', '', '', '']
  socket.on('message', (frame: Buffer) => {
    channels[frame[0] as number] += frame.subarray(1).toString()
  })
  await once(socket, 'close')
  t.match(channels, [/^$/, /^box\n$/, /^$/, /"Success"/], 'exec works over WebSocket v4 from another machine')
}

export async function testPortForward(t: Test, site: LabCluster): Promise<void> {
  await site.deployWeb()
  for (const [protocol, websockets] of [
    ['WebSocket', 'true'],
    ['SPDY', 'false']
  ]) {
    const env = { KUBECTL_PORT_FORWARD_WEBSOCKETS: websockets }
    const forward = site.controlPlane.start(site.kubectlCommand('port-forward', 'service/web', ':80', '-v=6'), { env })
    const [address] = await forward.waitForOutput(/127\.0\.0\.1:\d+(?= ->)/)
    t.match(await site.controlPlane.run(['curl', '-sS', address]), /^real web-\S+ sees 127\.0\.0\.1/, protocol)
    t.notMatch(forward.stderr, /fallback/, `${protocol}: port-forward does not fall back to another protocol`)
    await forward.stop()
  }
}

export async function testTop(t: Test, site: LabCluster): Promise<void> {
  await site.deployWeb()
  const table = (...args: string[]): Promise<string> => site.kubectl('top', ...args, '--no-headers')
  const hasTwo = (text: string, line: RegExp): boolean => text.match(line)?.length === 2
  t.ok(
    await site.until('kubectl top lists both nodes', async () =>
      hasTwo(await table('nodes'), /^far-\d +\d+m +\d+% +[1-9]\d*Mi/gm)
    )
  )
  t.ok(
    await site.until('kubectl top lists both pods', async () =>
      hasTwo(await table('pods'), /^web-\S+ +\d+m +[1-9]\d*Mi/gm)
    )
  )
}
