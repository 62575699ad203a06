// Runs a cluster of upstream's binaries on the machines of a test lab. No kabuki component runs in it.
//
// The control plane runs with the flags that kubeadm generates, but outside pods and without leader election. Each node
// has a kubelet, containerd, and kube-proxy in iptables mode, all with their default timing. There is no cluster DNS.

import * as path from 'node:path'
import { parse } from 'yaml'
import { findProgramFolder, Lab, type Machine } from '../../build/emulated-machines/index.js'

const controlPlanePrograms = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler']
const podSubnet = '10.244.0.0/16'
const etcdUrl = 'http://127.0.0.1:2379'
const kubeletKubeconfig = '/etc/kubernetes/kubelet.conf'
const kubeletConfig = {
  apiVersion: 'kubelet.config.k8s.io/v1beta1',
  kind: 'KubeletConfiguration',
  clusterDNS: ['10.96.0.10']
}

export class UpstreamCluster {
  /** The control plane's machine, on which kubectl has administrator credentials. */
  readonly controlPlaneMachine: Machine
  readonly #nodes = new Map<string, Machine>()

  private constructor(controlPlaneMachine: Machine) {
    this.controlPlaneMachine = controlPlaneMachine
  }

  /** Returns the reason why the cluster cannot run on this host, or undefined if it can. */
  static skipReason(): string | undefined {
    return (
      Lab.unavailableReason([...controlPlanePrograms, 'kubeadm', 'kubectl', 'kube-proxy', 'iptables']) ??
      Lab.nodeUnavailableReason()
    )
  }

  /** Resolves when the nodes have registered. Stopping the lab stops the cluster. */
  static async start(lab: Lab, nodeNames: readonly string[]): Promise<UpstreamCluster> {
    const cluster = new UpstreamCluster(await lab.machine('plane'))
    await cluster.#startControlPlane()
    const kubeconfig = await cluster.controlPlaneMachine.run('cat .kube/config')
    for (const name of nodeNames) {
      const node = await lab.node(name)
      cluster.#nodes.set(name, node)
      await node.run(`cat >${kubeletKubeconfig}`, { input: kubeconfig })
      await node.run('mkdir -p /var/lib/kubelet; cat >/var/lib/kubelet/config.yaml', {
        input: JSON.stringify(kubeletConfig)
      })
      startProxy(node)
    }
    for (const [name, node] of cluster.#nodes) {
      const range = await cluster.controlPlaneMachine.run(
        `until kubectl get node ${name} -o 'jsonpath={.spec.podCIDR}' | grep .; do sleep 1; done`
      )
      for (const other of cluster.#nodes.values()) if (other !== node) other.route(range.trim(), node)
    }
    return cluster
  }

  readonly kubectl = (...args: string[]): Promise<string> => this.controlPlaneMachine.run(['kubectl', ...args])

  node(name: string): Machine {
    return this.#nodes.get(name) as Machine
  }

  /** Kills all processes of a node. The node boots again, but stays off the network until it is reconnected. */
  async powerOff(name: string): Promise<void> {
    const node = this.node(name)
    node.cut()
    await node.kill()
    startProxy(node)
  }

  async killContainer(nodeName: string, container: string): Promise<void> {
    const find = `ctr -n k8s.io containers list --quiet 'labels."io.kubernetes.container.name"==${container}'`
    await this.node(nodeName).run(
      `ctr -n k8s.io tasks kill --signal KILL "$(ctr -n k8s.io tasks list --quiet | grep -Fx "$(${find})")"`
    )
  }

  async #startControlPlane(): Promise<void> {
    const { controlPlaneMachine } = this
    const config = {
      apiVersion: 'kubeadm.k8s.io/v1beta4',
      kind: 'ClusterConfiguration',
      kubernetesVersion: (await controlPlaneMachine.run('kubeadm version -o short')).trim(),
      encryptionAlgorithm: 'ECDSA-P256',
      etcd: { external: { endpoints: [etcdUrl] } },
      networking: { podSubnet }
    }
    await controlPlaneMachine.run(
      `cat >kubeadm.json
      for phase in certs kubeconfig control-plane; do kubeadm init phase $phase all --config kubeadm.json; done
      mkdir .kube; cp /etc/kubernetes/super-admin.conf .kube/config`,
      { input: JSON.stringify(config) }
    )
    controlPlaneMachine.start([
      path.join(findProgramFolder('etcd', 'etcd-server', 'usr/bin'), 'etcd'),
      '--listen-client-urls',
      etcdUrl,
      '--advertise-client-urls',
      etcdUrl
    ])
    for (const program of controlPlanePrograms) {
      const command: string[] = parse(await controlPlaneMachine.run(`cat /etc/kubernetes/manifests/${program}.yaml`))
        .spec.containers[0].command
      controlPlaneMachine.start(command.map(arg => arg.replace('--leader-elect=true', '--leader-elect=false')))
      await controlPlaneMachine.run('until kubectl get --raw /readyz; do sleep 1; done')
    }
    await controlPlaneMachine.run('until kubectl get serviceaccount default; do sleep 1; done')
  }
}

/** The size of the connection table is a setting of the whole kernel, so kube-proxy must leave it alone. */
function startProxy(node: Machine): void {
  node.start([
    'kube-proxy',
    `--kubeconfig=${kubeletKubeconfig}`,
    `--cluster-cidr=${podSubnet}`,
    '--conntrack-max-per-core=0',
    '--oom-score-adj=0'
  ])
}
