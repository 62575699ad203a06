// Runs scenarios against two control planes that each have controllers, a scheduler and two fake nodes. The test acts
// as the kubelets, identically on both sides.
//
// A pod's image selects its behaviour. `succeeds` and `fails` exit accordingly, `unready` runs but never becomes ready,
// and any other image is ready immediately.

import { onBoth, type Pair, type Server, type ServerResponse } from './api-server-client.js'
import type { Report } from './report.js'
import { ScenarioContext } from './scenario-context.js'
import { ClusterMirror } from './watched-object-mirror.js'

const nodes = ['a', 'b']
const heartbeatMs = 5000
const kubeletHeaders = { 'content-type': 'application/strategic-merge-patch+json', 'user-agent': 'kubelet' }

export class ClusterScenarioContext extends ScenarioContext {
  readonly #mirrors: Pair<ClusterMirror>

  constructor(mirrors: Pair<ClusterMirror>, report: Report, namespace: string) {
    super([mirrors[0].server, mirrors[1].server], report, namespace)
    this.#mirrors = mirrors
  }

  override async setUp(): Promise<void> {
    await this.post('namespaces', { metadata: { name: this.namespace } })
    await this.until('serviceaccounts/default', ({ kind }) => kind === 'ServiceAccount')
  }

  /**
   * Compares all objects in the namespace once the controllers have settled. The kubelets do nothing in the meantime.
   */
  compareState(step: string): Promise<void> {
    return this.#settle(step, false)
  }

  /** Like `compareState`, but the kubelets start new pods and terminate deleted ones in the meantime. */
  runPodsAndCompare(step: string): Promise<void> {
    return this.#settle(step, true)
  }

  #settle(step: string, runsKubelets: boolean): Promise<void> {
    const { namespace } = this
    const snapshot = async (mirror: ClusterMirror): Promise<unknown> => {
      for (const pod of runsKubelets ? mirror.objects(namespace, 'Pod') : []) await actAsKubelet(mirror.server, pod)
      return mirror.view(namespace)
    }
    const isBehind = (): boolean => this.#mirrors.some(mirror => mirror.hasUnreconciledObjects(namespace))
    return this.compareWhenStable(step, () => onBoth(this.#mirrors, snapshot), isBehind)
  }

  /**
   * Successful responses are compared only by status code, because controllers write concurrently. The next state
   * comparison checks the request's effect.
   */
  protected override comparable([real, ours]: Pair<ServerResponse>): Pair<unknown> {
    return real.status < 300 && ours.status < 300 ? [real.status, ours.status] : super.comparable([real, ours])
  }
}

/** Creates the nodes, and keeps them ready until this process exits. */
export async function prepareCluster(server: Server): Promise<ClusterMirror> {
  const leases = '/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases'
  for (const name of nodes) {
    const capacity = { cpu: '64', memory: '256Gi', pods: '500' }
    const ready = {
      type: 'Ready',
      status: 'True',
      reason: 'KubeletReady',
      lastHeartbeatTime: now(),
      lastTransitionTime: now()
    }
    const labels = {
      'kubernetes.io/hostname': name,
      'kubernetes.io/os': 'linux',
      'topology.kubernetes.io/zone': `zone-${name}`
    }
    const body = {
      metadata: { name, labels },
      status: { capacity: capacity, allocatable: capacity, conditions: [ready] }
    }
    await server.send({ method: 'POST', path: '/api/v1/nodes', body })
    const spec = () => ({ holderIdentity: name, renewTime: new Date().toISOString().replace('Z', '000Z') })
    await server.send({ method: 'POST', path: leases, body: { metadata: { name }, spec: spec() } })
    const renew = () =>
      server
        .send({ method: 'PATCH', path: `${leases}/${name}`, body: { spec: spec() }, headers: kubeletHeaders })
        .catch(() => undefined)
    setInterval(renew, heartbeatMs).unref()
  }
  return await ClusterMirror.of(server)
}

const now = (): string => new Date().toISOString().replace(/\.\d+/, '')

let addresses = 0

async function actAsKubelet(server: Server, pod: any): Promise<void> {
  const { metadata, spec, status } = pod
  if (spec.nodeName === undefined) return
  const path = `/api/v1/namespaces/${metadata.namespace}/pods/${metadata.name}`
  const patchStatus = (body: object) =>
    server.send({ method: 'PATCH', path: `${path}/status`, body, headers: kubeletHeaders })
  const [{ image }] = spec.containers
  const isFinished = status.phase === 'Succeeded' || status.phase === 'Failed'
  if (metadata.deletionTimestamp !== undefined) {
    if (!isFinished) await patchStatus({ status: statusOf(pod, 'Failed') })
    else if (metadata.deletionGracePeriodSeconds > 0)
      await server.send({ method: 'DELETE', path: `${path}?gracePeriodSeconds=0` })
  } else if (status.phase === 'Pending') {
    addresses++
    const podIP = `10.244.${addresses >> 8}.${addresses & 255}`
    await patchStatus({
      status: { ...statusOf(pod, image === 'succeeds' ? 'Succeeded' : image === 'fails' ? 'Failed' : 'Running'), podIP }
    })
  }
}

function statusOf({ spec, status }: any, phase: string): object {
  const [{ name, image }] = spec.containers
  const ready = phase === 'Running' && image !== 'unready'
  const ended = { exitCode: phase === 'Failed' ? 42 : 0, startedAt: now(), finishedAt: now() }
  const state = phase === 'Running' ? { running: { startedAt: now() } } : { terminated: ended }
  return {
    phase,
    startTime: status.startTime ?? now(),
    conditions: ['Ready', 'ContainersReady'].map(type => ({
      type,
      status: ready ? 'True' : 'False',
      lastTransitionTime: now()
    })),
    containerStatuses: [{ name, image, imageID: '', ready, restartCount: 0, state }]
  }
}
