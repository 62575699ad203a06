// This program runs upstream's control plane on the machine of `upstream-machine.ts`. It writes the kubelet's files, as
// kubeadm would.
//
// The machine's network is unreachable from outside, so this process also starts the pods and times them.

import * as fs from 'node:fs'
import { hostname } from 'node:os'
import { nodeImage } from '../build/lab/index.js'
import { Client } from '../lib/testing/index.js'
import { removePods, startPods } from './pod-starts.js'
import { Upstream, unlimitedRate } from './upstream.js'
import type { Answer, Order } from './upstream-machine.js'

const startTimeoutMs = 60_000

const kubeletConfig = {
  apiVersion: 'kubelet.config.k8s.io/v1beta1',
  kind: 'KubeletConfiguration',
  address: '127.0.0.1',
  podCIDR: '10.244.0.0/24',
  clusterDNS: ['10.0.0.10'],
  kubeAPIQPS: unlimitedRate,
  kubeAPIBurst: unlimitedRate,
  eventRecordQPS: unlimitedRate,
  eventBurst: unlimitedRate
}

async function start(): Promise<(order: Order) => Promise<number>> {
  const upstream = await Upstream.start({ hasControllers: true })
  if (upstream === undefined) throw new Error('etcd or kube-apiserver does not run')
  upstream.startScheduler()
  fs.symlinkSync(upstream.kubeconfig, '/etc/kubernetes/kubelet.conf')
  fs.mkdirSync('/var/lib/kubelet')
  fs.writeFileSync('/var/lib/kubelet/config.yaml', JSON.stringify(kubeletConfig))
  const client = new Client(upstream.kubeconfig)
  const bound = { timeoutMs: startTimeoutMs }
  await client.until({ apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name: 'default' } }, account => account, bound)
  await client.until({ apiVersion: 'v1', kind: 'Node', metadata: { name: hostname() } }, node => node && !node.spec.taints, bound)
  return order => (order === 'remove' ? removePods(client).then(() => 0) : startPods(client, nodeImage('pause'), order.start))
}

const answer = (value: Answer): void => void process.send?.(value)
const fail = (error: unknown): void => answer({ error: error instanceof Error ? error.message : String(error) })

start().then(obey => {
  process.on('message', (order: Order) => obey(order).then(ms => answer({ ms }), fail))
  answer({ ms: performance.now() })
}, fail)
