// Upstream node: what runs on the machine of upstream-machine.ts: a registry, upstream's control plane, containerd and a kubelet.
//
// Nobody outside reaches its network, so this process also starts the pods and takes the time. It ends when its parent's channel closes.

import { spawn } from 'node:child_process'
import * as fs from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { startRegistry } from '../build/images/registry.js'
import { Client } from '../lib/testing/index.js'
import { removePods, startPods } from './pod-starts.js'
import { Upstream, unlimitedRate } from './upstream.js'
import type { Answer, Order } from './upstream-machine.js'

const [nodeName, nodeIp, cniFolder] = process.argv.slice(2)
const containerdSocket = '/run/containerd/containerd.sock'
const startTimeoutMs = 60_000
const pollMs = 50

const network = {
  cniVersion: '1.0.0',
  name: 'pods',
  plugins: [{ type: 'bridge', bridge: 'cni0', isDefaultGateway: true, ipam: { type: 'host-local', subnet: '10.244.0.0/24' } }]
}

const containerdConfig = (pause: string): string => `version = 2
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "${pause}"
  restrict_oom_score_adj = true
  disable_apparmor = true
  cni = { bin_dir = "${cniFolder}", conf_dir = "/run/cni" }
`

const kubeletConfig = {
  apiVersion: 'kubelet.config.k8s.io/v1beta1',
  kind: 'KubeletConfiguration',
  address: '127.0.0.1',
  cgroupDriver: 'cgroupfs',
  oomScoreAdj: 0,
  failSwapOn: false,
  makeIPTablesUtilChains: false,
  resolvConf: '',
  clusterDNS: ['10.0.0.10'],
  volumePluginDir: '/var/lib/kubelet/volume-plugins',
  // A host whose disk is nearly full is to lose neither pods nor images.
  evictionHard: { 'memory.available': '0%' },
  imageGCHighThresholdPercent: 100,
  kubeAPIQPS: unlimitedRate,
  kubeAPIBurst: unlimitedRate,
  eventRecordQPS: unlimitedRate,
  eventBurst: unlimitedRate
}

function run(program: string, config: string, ...options: string[]): void {
  const log = `/var/log/${program}.log`
  fs.writeFileSync(`/run/${program}.config`, config)
  const child = spawn(program, [`--config=/run/${program}.config`, ...options], { stdio: ['ignore', 'ignore', fs.openSync(log, 'w')] })
  child.once('exit', () => fail(`${program} ended: ${fs.readFileSync(log, 'utf8').trimEnd().split('\n').at(-1)}`))
}

async function start(): Promise<(order: Order) => Promise<number>> {
  const image = (await startRegistry(['pause'])).image('pause')
  fs.mkdirSync('/run/cni')
  fs.writeFileSync('/run/cni/pods.conflist', JSON.stringify(network))
  run('containerd', containerdConfig(image))
  const upstream = await Upstream.start({ hasControllers: true })
  if (upstream === undefined) throw new Error('etcd or kube-apiserver does not run')
  upstream.startScheduler()
  for (const endMs = performance.now() + startTimeoutMs; !fs.existsSync(containerdSocket); await sleep(pollMs)) {
    if (performance.now() > endMs) throw new Error('containerd does not listen')
  }
  run('kubelet', JSON.stringify(kubeletConfig), `--kubeconfig=${upstream.kubeconfig}`, `--node-ip=${nodeIp}`)
  const client = new Client(upstream.kubeconfig)
  const bound = { timeoutMs: startTimeoutMs }
  await client.until({ apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name: 'default' } }, account => account, bound)
  await client.until({ apiVersion: 'v1', kind: 'Node', metadata: { name: `${nodeName}` } }, node => node && !node.spec.taints, bound)
  return order => (order === 'remove' ? removePods(client).then(() => 0) : startPods(client, image, order.start))
}

const answer = (value: Answer): void => void process.send?.(value)
const fail = (error: unknown): void => answer({ error: error instanceof Error ? error.message : String(error) })

process.once('disconnect', () => process.exit())
if (!process.connected) process.exit()
start().then(obey => {
  process.on('message', (order: Order) => obey(order).then(ms => answer({ ms }), fail))
  answer({ ms: performance.now() })
}, fail)
