// A test cluster in a lab, with one machine for kabuki and two for real nodes. Its methods run the commands that an
// administrator would run on them.

import * as fs from 'node:fs'
import * as path from 'node:path'
import {
  type CommandResult,
  Lab,
  type LabProgram,
  type Machine,
  type MachineRunOptions,
  nodeImage,
  nodeRepository
} from '../../../build/emulated-machines/index.js'
import { command, until } from '../cli-cluster-harness.js'

export const port = 6443
/** The grace period is three times the interval at which a kubelet renews its Lease. */
const nodeGrace = '30s'
const logLinesMax = 15

export const onStandIn = {
  nodeSelector: { 'kabuki.dev/stand-in': 'true' },
  tolerations: [{ key: 'kabuki.dev/stand-in', operator: 'Exists' }]
}

export const pod = (name: string, container: object, spec: object = {}) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name, labels: { app: name } },
  spec: { terminationGracePeriodSeconds: 0, containers: [{ name, ...container }], ...spec }
})

export const service = (name: string, spec: object = {}) => ({
  apiVersion: 'v1',
  kind: 'Service',
  metadata: { name },
  spec: { selector: { app: name }, ports: [{ port: 80 }], ...spec }
})

export const isReady = (object: any): boolean =>
  object.metadata.deletionTimestamp === undefined &&
  object.status.conditions?.some(({ type, status }: any) => type === 'Ready' && status === 'True') === true

export class LabCluster {
  readonly lab: Lab
  readonly controlPlane: Machine
  readonly nodes: readonly [Machine, Machine]
  readonly dataDir: string
  readonly kubeconfig: string
  #kabuki: LabProgram | undefined

  private constructor(lab: Lab, controlPlane: Machine, nodes: [Machine, Machine]) {
    this.lab = lab
    this.controlPlane = controlPlane
    this.nodes = nodes
    this.dataDir = path.join(controlPlane.directory, 'data')
    this.kubeconfig = path.join(this.dataDir, 'kubeconfig')
  }

  static async start(): Promise<LabCluster> {
    const lab = await Lab.start()
    lab.attachSelf()
    return new LabCluster(lab, await lab.machine('plane'), [await lab.node('far-1'), await lab.node('far-2')])
  }

  /** Starts a lab in which kabuki shares its machine with the first node. */
  static async startShared(): Promise<LabCluster> {
    const lab = await Lab.start()
    const controlPlane = await lab.node('plane')
    return new LabCluster(lab, controlPlane, [controlPlane, await lab.node('far-1')])
  }

  get url(): string {
    return `https://${this.controlPlane.address}:${port}`
  }

  /** Starts kabuki, or starts it again on the same data. */
  async up(...flags: string[]): Promise<void> {
    await this.#kabuki?.stop()
    const baseFlags = [
      '--advertise-address',
      this.controlPlane.address,
      '--port',
      `${port}`,
      '--nodes',
      '1',
      '--stores',
      '1',
      '--node-grace',
      nodeGrace
    ]
    this.#kabuki = this.controlPlane.start(this.#kabukiCommand(['up', ...baseFlags, ...flags]))
    await this.#kabuki.waitForOutput(/kabuki is up/)
  }

  kabuki(...args: string[]): Promise<string> {
    return this.controlPlane.run(this.#kabukiCommand(args))
  }

  tryKabuki(...args: string[]): Promise<CommandResult> {
    return this.controlPlane.attempt(this.#kabukiCommand(args))
  }

  kubectlCommand(...args: string[]): string[] {
    return ['kubectl', `--kubeconfig=${this.kubeconfig}`, ...args]
  }

  kubectl(...args: string[]): Promise<string> {
    return this.controlPlane.run(this.kubectlCommand(...args))
  }

  tryKubectl(args: readonly string[], options?: MachineRunOptions): Promise<CommandResult> {
    return this.controlPlane.attempt(this.kubectlCommand(...args), options)
  }

  async get(...args: string[]): Promise<any> {
    return JSON.parse(await this.kubectl('get', ...args, '-o', 'json'))
  }

  async apply(...items: object[]): Promise<void> {
    await this.controlPlane.run(this.kubectlCommand('apply', '-f', '-'), {
      input: JSON.stringify({ apiVersion: 'v1', kind: 'List', items })
    })
  }

  async joinCommand(...flags: string[]): Promise<string> {
    return (await this.kabuki('node', 'join-command', '--image-repository', nodeRepository, ...flags)).trim()
  }

  /** Runs on each machine the commands that `kabuki node routes` prints for it. */
  async applyRoutes(): Promise<void> {
    const { machines } = JSON.parse(await this.kabuki('node', 'routes', '-o', 'json'))
    for (const { address, commands } of machines) {
      const machine = [this.controlPlane, ...this.nodes].find(candidate => candidate.address === address)
      if (machine === undefined) throw new Error(`routes for a machine that is not there: ${address}`)
      await machine.run(commands.join('\n'))
    }
  }

  /**
   * Polls like the `until` function. On a timeout, the error also lists the nodes, pods, CSRs and recent kubelet
   * errors.
   */
  async until<T>(description: string, check: () => Promise<T | undefined | false>): Promise<T> {
    try {
      return await until(description, check, Number(process.env.WAIT_S ?? 240) * 1000)
    } catch (error) {
      const { stdout } = await this.tryKubectl(['get', 'nodes,pods,csr', '-A', '-o', 'wide'])
      const errorsOf = ({ directory }: Machine) =>
        (fs.readFileSync(path.join(directory, 'log/kubelet.log'), 'utf8').match(/^[EF]\d.{0,400}/gm) ?? []).slice(
          -logLinesMax
        )
      throw new Error(
        [(error as Error).message, stdout, ...this.nodes.flatMap(node => [`${node.name}:`, ...errorsOf(node)])].join(
          '\n'
        )
      )
    }
  }

  waitForNode(name: string, expected: 'Ready' | 'NotReady'): Promise<unknown> {
    return this.until(
      `${name} is ${expected}`,
      async () => isReady(await this.get('node', name)) === (expected === 'Ready')
    )
  }

  /**
   * Waits until exactly `count` pods with the given `app` label are Ready and satisfy `predicate`, and returns them.
   */
  waitForReadyPods(app: string, count = 1, predicate: (pods: any[]) => boolean = () => true): Promise<any[]> {
    return this.until(`${count} pods of ${app} are Ready`, async () => {
      const pods = (await this.get('pods', '-l', `app=${app}`)).items.filter(isReady)
      return pods.length === count && predicate(pods) && pods
    })
  }

  /** Starts a real BusyBox pod on the first node, and returns it once it is Ready. */
  async startShellPod(): Promise<any> {
    const container = { image: nodeImage('busybox'), command: ['sh', '-c', 'echo one; echo two; exec sleep 100000'] }
    await this.apply(pod('box', container, { nodeName: this.nodes[0].name }))
    return (await this.waitForReadyPods('box'))[0]
  }

  /**
   * Deploys two nginx pods behind a Service. They prefer different nodes, and are evicted from an unreachable node
   * after one second.
   */
  async deployWeb(): Promise<any[]> {
    const selector = { matchLabels: { app: 'web' } }
    const podAffinityTerm = { labelSelector: selector, topologyKey: 'kubernetes.io/hostname' }
    const { metadata, spec } = pod(
      'web',
      { image: nodeImage('nginx'), readinessProbe: { httpGet: { port: 80 }, periodSeconds: 2, timeoutSeconds: 10 } },
      {
        // Without a grace period, the Pod object is deleted before its container has stopped.
        terminationGracePeriodSeconds: 30,
        affinity: {
          podAntiAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, podAffinityTerm }] }
        },
        tolerations: [
          { key: 'node.kubernetes.io/unreachable', operator: 'Exists', effect: 'NoExecute', tolerationSeconds: 1 }
        ]
      }
    )
    const template = { metadata: { labels: metadata.labels }, spec }
    const deployment = {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata,
      spec: { replicas: 2, selector, template }
    }
    await this.apply(deployment, service('web', { type: 'NodePort' }))
    return this.waitForReadyPods('web', 2)
  }

  #kabukiCommand(args: readonly string[]): string[] {
    return [process.execPath, command, ...args, '--data-dir', this.dataDir]
  }
}
