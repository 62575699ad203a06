// This program runs upstream's control plane on the machine of `start-upstream-kubernetes-machine.ts`. It writes the
// kubelet's files, as kubeadm would.
//
// The machine's network is unreachable from outside, so this process also starts the pods and times them.

import * as fs from 'node:fs'
import { hostname } from 'node:os'
import { nodeImage } from '../build/emulated-machines/index.js'
import { Client } from '../lib/testing/index.js'
import { removePods, startPods } from './pod-starts.js'
import { kubeletReadOnlyPort, type MachineRequest, type MachineResponse } from './start-upstream-kubernetes-machine.js'
import { UpstreamControlPlane, unlimitedRate } from './upstream-control-plane.js'

const startTimeoutMs = 60_000

const kubeletConfig = {
  apiVersion: 'kubelet.config.k8s.io/v1beta1',
  kind: 'KubeletConfiguration',
  address: '127.0.0.1',
  readOnlyPort: kubeletReadOnlyPort,
  podCIDR: '10.244.0.0/24',
  clusterDNS: ['10.0.0.10'],
  kubeAPIQPS: unlimitedRate,
  kubeAPIBurst: unlimitedRate,
  eventRecordQPS: unlimitedRate,
  eventBurst: unlimitedRate
}

async function start(): Promise<(request: MachineRequest) => Promise<number>> {
  const upstream = await UpstreamControlPlane.start({ hasControllers: true })
  if (upstream === undefined) throw new Error('etcd or kube-apiserver does not run')
  upstream.startScheduler()
  fs.symlinkSync(upstream.kubeconfig, '/etc/kubernetes/kubelet.conf')
  fs.mkdirSync('/var/lib/kubelet')
  fs.writeFileSync('/var/lib/kubelet/config.yaml', JSON.stringify(kubeletConfig))
  const client = new Client(upstream.kubeconfig)
  const waitOptions = { timeoutMs: startTimeoutMs }
  await client.until(
    { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name: 'default' } },
    account => account,
    waitOptions
  )
  await client.until(
    { apiVersion: 'v1', kind: 'Node', metadata: { name: hostname() } },
    node => node && !node.spec.taints,
    waitOptions
  )
  return request =>
    request === 'remove'
      ? removePods(client).then(() => 0)
      : startPods(client, nodeImage('pause'), request.start, request.containers)
}

const respond = (value: MachineResponse): void => void process.send?.(value)
const fail = (error: unknown): void => respond({ error: error instanceof Error ? error.message : String(error) })

start().then(handleRequest => {
  process.on('message', (request: MachineRequest) => handleRequest(request).then(ms => respond({ ms }), fail))
  respond({ ms: performance.now() })
}, fail)
