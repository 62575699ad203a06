// Runs a generated cluster on upstream's control plane with its default flags. One kwok process plays the nodes that
// will be lost, and another the rest.

import { type ChildProcess, execFile } from 'node:child_process'
import { cpSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { parse } from 'yaml'
import { stageFileOf, startKwok } from '../../../bench/kwok-cluster.js'
import { UpstreamControlPlane } from '../../../bench/upstream-control-plane.js'
import { afterDrainS, drainTimeoutS, isServing, lossWatchS, type Outcome, PodObserver } from './pod-observer.js'
import type { ClusterFault } from './random-cluster.js'
import { readyDelayAnnotation } from './random-workload.js'

/** These are the kinds of the command in docs/reference/exports.md. */
const exportedKinds = 'nodes,all,pdb,pv,pvc,sc,csinodes,csidrivers,priorityclasses,runtimeclasses,limitranges,quota'
const pollMs = 250
const settledMs = 15_000
const settleTimeoutMs = 600_000
/** A program that handles SIGTERM is gone in about this time. */
const stopMs = 1_000

export class UpstreamCluster {
  readonly #plane: UpstreamControlPlane
  readonly #fault: ClusterFault
  readonly #pods = new Map<string, any>()
  #changedAtMs = performance.now()
  #doomed: ChildProcess | undefined
  #watch: ChildProcess

  private constructor(plane: UpstreamControlPlane, fault: ClusterFault) {
    this.#plane = plane
    this.#fault = fault
  }

  /** `etcdData` is the store of another cluster, from `saveStore`. */
  static async start(fault: ClusterFault, etcdData?: string): Promise<UpstreamCluster> {
    const cluster = new UpstreamCluster(await UpstreamControlPlane.start({ hasDefaults: true, etcdData }), fault)
    // A new kwok would wait for the Leases of the earlier one to expire.
    await cluster.#kubectl('delete', '--raw', '/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases')
    cluster.#plane.startDefaultControllers(['--leader-elect=false'])
    cluster.#startNodes()
    cluster.#watchPods()
    return cluster
  }

  async create(objects: readonly object[]): Promise<void> {
    const file = join(this.#plane.directory, 'objects.json')
    writeFileSync(file, JSON.stringify({ apiVersion: 'v1', kind: 'List', items: objects }))
    await this.#kubectl('create', '--validate=false', '-f', file)
  }

  async waitForNodes(): Promise<void> {
    await this.#kubectl('wait', '--for=create', 'serviceaccount/default', '--timeout=5m')
    while (/not-ready/.test(await this.#kubectl('get', 'nodes', '-o=jsonpath={..taints}'))) await sleep(1_000)
  }

  /** Waits until each pod is Ready or has no node, and none has changed for a while. */
  async settle(): Promise<void> {
    this.#changedAtMs = performance.now()
    const isSettled = (): boolean =>
      performance.now() - this.#changedAtMs > settledMs &&
      this.#pods.values().every(pod => isServing(pod) || pod.spec.nodeName === undefined)
    for (const untilMs = performance.now() + settleTimeoutMs; !isSettled(); await sleep(pollMs))
      if (performance.now() > untilMs) throw new Error('the pods on upstream do not settle')
  }

  export(): Promise<string> {
    return this.#kubectl('get', exportedKinds, '-A', '-o', 'yaml')
  }

  saveStore(folder: string): void {
    this.#plane.signal('SIGSTOP')
    cpSync(this.#plane.etcdData, folder, { recursive: true })
    this.#plane.signal('SIGCONT')
  }

  async suffer(): Promise<Outcome> {
    const observer = new PodObserver([...this.#pods.values()])
    const startMs = performance.now()
    const observe = (): void => observer.observe([...this.#pods.values()], (performance.now() - startMs) / 1000)
    using _timer = setInterval(observe, pollMs)
    await (this.#fault.action === 'lose' ? this.#loseNodes() : this.#drainNodes())
    if (this.#watch.exitCode !== null) throw new Error('the watch of the pods has ended')
    await this.#requireNoOtherLoss()
    return observer.outcome
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#plane.stop()
  }

  async #loseNodes(): Promise<void> {
    this.#doomed.kill('SIGKILL')
    await sleep(1000 * lossWatchS)
  }

  async #drainNodes(): Promise<void> {
    const options = ['--ignore-daemonsets', '--delete-emptydir-data', '--force', `--timeout=${drainTimeoutS}s`]
    for (const node of this.#fault.nodes)
      await this.#kubectl('drain', node, ...options).catch(error => {
        if (!/timeout reached|context deadline/.test(error.stderr)) throw error
      })
    await sleep(1000 * afterDrainS)
  }

  async #requireNoOtherLoss(): Promise<void> {
    const selector = '--field-selector=reason=NodeNotReady,involvedObject.kind=Node'
    const names = await this.#kubectl('get', 'events', selector, '-o=jsonpath={..involvedObject.name}')
    const expected = this.#fault.action === 'lose' ? this.#fault.nodes : []
    const other = names.match(/\S+/g)?.find(name => !expected.includes(name))
    if (other !== undefined) throw new Error(`${other} missed its heartbeats: record on an idle machine, with etcd 3.6`)
  }

  #startNodes(): void {
    const stages = [
      this.#delayStage('pod-ready', {
        durationMilliseconds: 1_000,
        durationFrom: { expressionFrom: `.metadata.annotations["${readyDelayAnnotation}"]` }
      }),
      this.#delayStage('pod-delete', { durationMilliseconds: stopMs })
    ]
    const play = (operator: string, cidr: string): ChildProcess => {
      const selector = `kubernetes.io/hostname ${operator} (${this.#fault.nodes})`
      return startKwok(this.#plane, [`--manage-nodes-with-label-selector=${selector}`, `--cidr=${cidr}`], stages)
    }
    this.#doomed = play('in', '10.128.0.0/16')
    play('notin', '10.129.0.0/16')
  }

  /** Returns the file of one of kwok's own stages, with a delay. */
  #delayStage(name: string, delay: object): string {
    const stage = parse(readFileSync(stageFileOf(`pod/fast/${name}`), 'utf8'))
    const file = join(this.#plane.directory, `${name}.yaml`)
    writeFileSync(file, JSON.stringify({ ...stage, spec: { ...stage.spec, delay } }))
    return file
  }

  #watchPods(): void {
    const path = '/api/v1/namespaces/default/pods?watch=1&resourceVersion=0&timeoutSeconds=7200'
    this.#watch = this.#plane.startClient('kubectl', ['get', '--raw', path], { stdout: 'pipe' })
    createInterface({ input: this.#watch.stdout }).on('line', line => {
      const { type, object } = JSON.parse(line)
      if (type === 'ERROR') throw new Error(`the watch of the pods has failed: ${object.message}`)
      this.#changedAtMs = performance.now()
      if (type === 'DELETED') this.#pods.delete(object.metadata.uid)
      else this.#pods.set(object.metadata.uid, object)
    })
  }

  async #kubectl(...args: string[]): Promise<string> {
    const { kubeconfig, directory } = this.#plane
    const options = [`--kubeconfig=${kubeconfig}`, `--cache-dir=${join(directory, 'cache')}`]
    return (await promisify(execFile)('kubectl', [...options, ...args], { maxBuffer: 1 << 28 })).stdout
  }
}
