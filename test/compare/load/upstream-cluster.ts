// Runs upstream on emulated machines: one with the control plane and metrics-server, and two nodes with kube-proxy. The
// control plane has no replicas, which leaves the processors to the pods. This process must have its own network.

import { fileURLToPath } from 'node:url'
import { Lab, type Machine } from '../../../build/emulated-machines/index.js'
import { HttpsClient } from '../faults/planes/https-client.js'
import { read, waitUntil } from '../faults/planes/plane.js'
import { nobody } from '../faults/planes/upstream.js'
import { apiPort, metricsPort, podRangeOf, UpstreamCommands } from '../faults/planes/upstream-commands.js'
import { UpstreamService } from '../faults/planes/upstream-service.js'
import { buildBurnerImage } from './burner-image.js'
import { lostNode, nodeNames } from './cases.js'
import type { LoadOrder, LoadResult } from './load-generator.js'

const generator = fileURLToPath(new URL('load-generator.js', import.meta.url))
const generatorMsMax = 600_000
const startLimitS = 90
export const metricsPath = '/apis/metrics.k8s.io/v1beta1'

export class UpstreamCluster extends HttpsClient {
  readonly #machines = new Map<string, Machine>()
  readonly #services = new Map<string, UpstreamService>()
  #commands: UpstreamCommands

  /** Starts the cluster, runs `work`, and removes the cluster. */
  async use<T>(work: () => Promise<T>): Promise<T> {
    const lab = await Lab.start()
    try {
      await this.#start(lab).catch(error => {
        const logs = [...this.#services].map(([name, { recentLog }]) => `${name}: ${recentLog}`)
        throw new Error(`${error.message}\n${logs.join('\n')}`)
      })
      return await work()
    } finally {
      await Promise.all([...this.#services.values()].map(service => service.stop('SIGKILL')))
      await lab.stop()
    }
  }

  /** This node is never lost, and all calls come from it. */
  get caller(): Machine {
    return this.#machines.get(nodeNames[0])
  }

  async create(object, namespace?: string): Promise<any> {
    const root = object.apiVersion === 'v1' ? '/api/v1' : `/apis/${object.apiVersion}`
    const path = `${root}${namespace === undefined ? '' : `/namespaces/${namespace}`}/${object.kind.toLowerCase()}s`
    const { status, text } = await this.send({ method: 'POST', path, body: object, server: 0, timeoutS: 10 })
    if (status !== 201) throw new Error(`POST ${path} got ${status}: ${text}`)
    return JSON.parse(text)
  }

  async createNamespace(name: string): Promise<void> {
    await this.create({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } })
    const path = `/api/v1/namespaces/${name}/serviceaccounts/default`
    await waitUntil(this, `${name} has a service account`, () => read(this, path), startLimitS)
  }

  async sendLoad(order: LoadOrder): Promise<LoadResult> {
    const command = [process.execPath, generator, JSON.stringify(order)]
    return JSON.parse(await this.caller.run(command, { timeoutMs: generatorMsMax }))
  }

  /** The node falls silent for good. The others keep a hardware address for it, so they get no error from ARP. */
  async loseNode(): Promise<void> {
    const lost = this.#machines.get(lostNode)
    lost.cut()
    const others = [...this.#machines.values()].filter(machine => machine !== lost)
    const keepAddress = `ip neighbour replace ${lost.address} dev eth0 lladdr ${nobody} nud permanent`
    await Promise.all(others.map(machine => machine.run(keepAddress)))
    const services = [...this.#services.values()].filter(({ machine }) => machine === lost)
    await Promise.all(services.map(service => service.stop('SIGKILL')))
    await lost.stop()
  }

  async #start(lab: Lab): Promise<void> {
    lab.attachSelf()
    const control = await lab.machine('control-0')
    this.#commands = new UpstreamCommands([control], { nodes: nodeNames.length })
    this.connect([`https://${control.address}:${apiPort}`], this.#commands.credentialsOf('admin', ['system:masters']))
    await control.run('mkdir disk; mount -t tmpfs tmpfs disk')
    this.#run(control, 'store')
    this.#run(control, 'apiserver', 0, this.#commands.aggregationFlags(control))
    const image = buildBurnerImage(control.directory)
    const nodes: Machine[] = []
    for (const name of nodeNames) nodes.push(await lab.node(name))
    for (const node of nodes) await node.run(['ctr', '--namespace=k8s.io', 'images', 'import', image])
    const isUp = async () =>
      (await this.send({ method: 'GET', path: '/readyz', server: 0, timeoutS: 3 })).status === 200
    await waitUntil(this, 'the API server is ready', isUp, startLimitS)
    for (const role of ['balancer', 'controller-manager', 'scheduler', 'metrics-server']) this.#run(control, role)
    for (const [index, node] of nodes.entries()) {
      for (const role of ['balancer', 'kubelet', 'kube-proxy']) this.#run(node, role, index)
      for (const other of nodes) if (other !== node) other.route(podRangeOf(index), node)
    }
    await this.#registerMetrics()
    await this.#waitForNodes()
  }

  #run(machine: Machine, role: string, index = 0, flags: string[] = []): void {
    const command = [...this.#commands[role](machine, index), ...flags]
    this.#machines.set(machine.name, machine)
    this.#services.set(`${machine.name}/${role}`, new UpstreamService(machine, command))
  }

  async #registerMetrics(): Promise<void> {
    const [name, namespace] = ['metrics-server', 'kube-system']
    const external = { type: 'ExternalName', externalName: 'localhost' }
    await this.create({ apiVersion: 'v1', kind: 'Service', metadata: { name }, spec: external }, namespace)
    await this.create({
      apiVersion: 'apiregistration.k8s.io/v1',
      kind: 'APIService',
      metadata: { name: 'v1beta1.metrics.k8s.io' },
      spec: {
        group: 'metrics.k8s.io',
        version: 'v1beta1',
        service: { name, namespace, port: metricsPort },
        insecureSkipTLSVerify: true,
        groupPriorityMinimum: 100,
        versionPriority: 100
      }
    })
    await waitUntil(this, 'the metrics API answers', () => read(this, `${metricsPath}/pods`), startLimitS)
  }

  async #waitForNodes(): Promise<void> {
    for (const name of nodeNames) {
      const acceptsPods = async () => {
        const node = await read(this, `/api/v1/nodes/${name}`)
        return node !== undefined && node.spec.taints === undefined
      }
      await waitUntil(this, `${name} accepts pods`, acceptsPods, startLimitS)
    }
  }
}
