// A simulated cluster with workloads, whose answers are reduced to sentences that do not depend on generated names.

import { shortChainOf } from '../../../../lib/observability/history/why/index.js'
import { inDefault } from '../../../simulation/simulated-cluster.js'
import { ExplainedCluster } from './explained-cluster.js'

export const apps = '/apis/apps/v1/namespaces/default'
export const batch = '/apis/batch/v1/namespaces/default'
export const neverReady = { 'kabuki.dev/failing-probes': 'readiness' }

const generatedName = /-(?:[bcdfghjklmnpqrstvwxz24-9]{5,10}|\d{8})\b|(?<=pvc)-[0-9a-f-]{36}|(?<=csi)-[0-9a-f]{64}/g

const chosenNode = /(?<=(?:assigned .* to|places .* on) )worker-\d/

const withoutChoices = text => text.replace(generatedName, '-*').replace(chosenNode, 'NODE').replace('control-0/', '')

export function templateOf(app, annotations = {}, spec = {}) {
  const containers = [{ name: 'main', image: 'nginx', readinessProbe: { tcpSocket: { port: 80 }, periodSeconds: 1 } }]
  return { metadata: { labels: { app }, annotations }, spec: { containers, ...spec } }
}

export class WorkloadCluster extends ExplainedCluster {
  constructor(config = {}) {
    super({ nodes: 2, stores: 1, apiservers: 1, controllerManagers: 1, schedulers: 1, ...config })
  }

  create(plural, name, spec = {}) {
    const selector = { matchLabels: { app: name } }
    this.request('POST', `${apps}/${plural}`, {
      metadata: { name },
      spec: { selector, template: templateOf(name), ...spec }
    })
    this.wait(3)
  }

  patch(path, body, seconds = 3) {
    this.request('PATCH', path, body)
    this.wait(seconds)
  }

  delete(path, options = undefined) {
    this.request('DELETE', path, options)
    this.wait(3)
  }

  /** Returns the names of an app's pods that are not terminating, oldest first. */
  pods(app) {
    const pods = this.get(`${inDefault}/pods?labelSelector=app%3D${app}`).items.filter(
      pod => !pod.metadata.deletionTimestamp
    )
    pods.sort((a, b) => a.metadata.creationTimestamp.localeCompare(b.metadata.creationTimestamp))
    return pods.map(pod => pod.metadata.name)
  }

  /** Returns the printed steps with their gaps. What kubelets did is left out, because other tests cover that. */
  steps(target, namespace = undefined) {
    const steps = shortChainOf({ ...this.why(target, namespace), waiting: [] }).filter(
      ({ author }) => !author.endsWith('kubelet')
    )
    return steps.map(({ text, gap }) => withoutChoices(gap === undefined ? text : `${text} (${gap})`))
  }

  waits(target, namespace = undefined) {
    const waits = this.why(target, namespace).waiting.filter(({ component }) => !component?.endsWith('kubelet'))
    return waits.map(({ text }) => withoutChoices(text))
  }
}
