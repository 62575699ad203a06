// Plays the kubelets of some Nodes, the same way on every cluster. A small machine cannot start hundreds of real
// containers at their usual speed, so large operations time only the control plane.
//
// A pod is ready, finished or gone as soon as its node sees that it should be.

import type { Probes } from '../faults/experiment.js'

const leases = '/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases'
const renewS = 25
const capacity = { cpu: '64', memory: '256Gi', pods: '1000' }
/** It keeps the pods of other operations away. */
export const playedTaint = { key: 'played', effect: 'NoSchedule' }

export class PlayedNodes {
  readonly #probe: Probes
  readonly #names = new Set<string>()
  readonly #handled = new Set<string>()
  #addressCount = 0
  #isStopped = false

  constructor(probe: Probes) {
    this.#probe = probe
  }

  async add(name: string, labels: object): Promise<void> {
    const status = { capacity, conditions: [{ type: 'Ready', status: 'True' }] }
    const node = { metadata: { name, labels }, spec: { taints: [playedTaint] }, status }
    await this.#probe.request('POST', '/api/v1/nodes', node)
    await this.#probe.request('POST', leases, { metadata: { name }, spec: { holderIdentity: name } })
    this.#names.add(name)
    void this.#keepRenewing(name)
  }

  stop(): void {
    this.#isStopped = true
  }

  onPodChange({ metadata, spec }): void {
    const step = `${metadata.uid} ${metadata.deletionTimestamp === undefined}`
    if (!this.#names.has(spec.nodeName) || this.#handled.has(step)) return
    this.#handled.add(step)
    const path = `/api/v1/namespaces/${metadata.namespace}/pods/${metadata.name}`
    if (metadata.deletionTimestamp === undefined)
      this.#send('PATCH', `${path}/status`, { status: this.#statusOf(spec) })
    else this.#send('DELETE', path, { gracePeriodSeconds: 0, preconditions: { uid: metadata.uid } })
  }

  #statusOf({ restartPolicy }): object {
    if (restartPolicy === 'Never') return { phase: 'Succeeded' }
    const index = ++this.#addressCount
    const conditions = ['PodScheduled', 'Ready'].map(type => ({ type, status: 'True' }))
    return { phase: 'Running', podIP: `10.200.${index >> 8}.${index & 255}`, conditions }
  }

  async #keepRenewing(name: string): Promise<void> {
    // The controller only looks whether the time has changed.
    for (let count = 1; !this.#isStopped; count++) {
      const renewTime = new Date(Date.UTC(2020, 0) + count * 1000).toISOString().replace('Z', '000Z')
      this.#send('PATCH', `${leases}/${name}`, { spec: { renewTime } })
      await this.#probe.plane.sleep(renewS)
    }
  }

  #send(method: string, path: string, body: object): void {
    void this.#probe.send(method, path, body, { timeoutS: 60 })
  }
}
