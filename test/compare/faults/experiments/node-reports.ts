// Probes how the controllers react to reports that a real kubelet cannot be made to send. The probe writes the statuses
// itself.

import { type Experiment, inDefault, type Probes } from '../experiment.js'
import { createNode, createPod, isReady, named, pods, taintsOf } from './objects.js'
import { createNodes, evicts, nodeOf } from './zones.js'

const attachments = '/apis/storage.k8s.io/v1/volumeattachments'
const readyCondition = (status: string) => ({ conditions: [{ type: 'Ready', status }] })
export const reportNode = (probe: Probes, name: string, status: object) =>
  probe.request('PATCH', `/api/v1/nodes/${name}/status`, { status })
export const setTaints = (probe: Probes, name: string, taints: object[]) =>
  probe.request('PATCH', `/api/v1/nodes/${name}`, { spec: { taints } })
export const requireUntainted = (probe: Probes, name: string) =>
  probe.require(`${name} has no taints`, async () => taintsOf(await nodeOf(probe, name)).length === 0)

export async function runPodOn(probe: Probes, name: string, nodeName: string, spec = {}): Promise<void> {
  await createPod(probe, name, { nodeName, ...spec })
  await probe.request('PATCH', `${pods}/${name}/status`, { status: { phase: 'Running', ...readyCondition('True') } })
}

const notReady: Experiment = {
  name: 'node reports NotReady',
  nodes: 0,
  async run(probe) {
    await createNodes(probe, 'a', ['sick', 'well', 'fine'])
    await requireUntainted(probe, 'sick')
    await runPodOn(probe, 'web', 'sick')
    await probe.plane.sleep(6)
    await reportNode(probe, 'sick', readyCondition('False'))
    probe.mark()
    await probe.when(async () => evicts(await nodeOf(probe, 'sick')), 20)
    await probe.at(12)
    probe.record('taints and pods', {
      taints: taintsOf(await nodeOf(probe, 'sick')),
      isReady: isReady(await probe.get(`${pods}/web`))
    })
    await probe.request('DELETE', `${pods}/web`, { gracePeriodSeconds: 0 })
    await probe.plane.sleep(2)
    const events = await probe.list(`${inDefault}/events?fieldSelector=reason%3DTaintManagerEviction`)
    probe.record(
      'a pod is deleted before its eviction',
      events.map(({ message, involvedObject }) => ({ message, hasUid: involvedObject.uid !== undefined }))
    )
  }
}

const notReadyAtTakeover: Experiment = {
  name: 'node reports NotReady, takeover',
  nodes: 0,
  async run(probe) {
    await createNodes(probe, 'a', ['sick', 'well', 'fine'])
    await requireUntainted(probe, 'sick')
    await runPodOn(probe, 'web', 'sick')
    await reportNode(probe, 'sick', readyCondition('False'))
    await probe.plane.sleep(6)
    await probe.inject({ action: 'kill', target: 'control-0/controller-manager' })
    await probe.at(32)
    probe.record('its pod is ready', isReady(await probe.get(`${pods}/web`)))
  }
}

const swappedTaint: Experiment = {
  name: 'taint is swapped',
  nodes: 0,
  async run(probe) {
    const tolerations = Object.entries({ a: 20, b: 2 }).map(([key, tolerationSeconds]) => ({
      key,
      operator: 'Exists',
      effect: 'NoExecute',
      tolerationSeconds
    }))
    await createNode(probe, 'plain')
    await requireUntainted(probe, 'plain')
    await runPodOn(probe, 'web', 'plain', { tolerations })
    await setTaints(probe, 'plain', [{ key: 'a', effect: 'NoExecute' }])
    probe.mark()
    await probe.at(2)
    await setTaints(probe, 'plain', [{ key: 'b', effect: 'NoExecute' }])
    probe.record(
      'the pod is evicted',
      await probe.when(async () => (await probe.get(`${pods}/web`)).metadata.deletionTimestamp, 30)
    )
  }
}

/** Attaches a CSI volume for the pod `db` to the node `holder`, which reports that it uses the volume. */
export async function attachVolume(probe: Probes): Promise<void> {
  const storage = { storage: '1Gi' }
  const shared = { accessModes: ['ReadWriteOnce'], storageClassName: '' }
  await probe.request('POST', '/apis/storage.k8s.io/v1/csidrivers', {
    ...named('example.com'),
    spec: { attachRequired: true }
  })
  await createNode(probe, 'holder')
  await probe.request('PATCH', '/api/v1/nodes/holder', {
    metadata: { annotations: { 'volumes.kubernetes.io/controller-managed-attach-detach': 'true' } }
  })
  await probe.request('POST', '/api/v1/persistentvolumes', {
    ...named('disk'),
    spec: { ...shared, capacity: storage, csi: { driver: 'example.com', volumeHandle: 'disk' } }
  })
  await probe.request('POST', `${inDefault}/persistentvolumeclaims`, {
    ...named('data'),
    spec: { ...shared, volumeName: 'disk', resources: { requests: storage } }
  })
  await probe.require(
    'the claim is bound',
    async () => (await probe.get(`${inDefault}/persistentvolumeclaims/data`)).status.phase === 'Bound'
  )
  await runPodOn(probe, 'db', 'holder', { volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }] })
  await probe.require('an attachment exists', async () => (await probe.list(attachments)).length === 1)
  const [{ metadata }] = await probe.list(attachments)
  await probe.request('PATCH', `${attachments}/${metadata.name}/status`, { status: { attached: true } })
  await probe.require(
    'the Node lists it',
    async () => (await nodeOf(probe, 'holder')).status.volumesAttached?.length === 1
  )
  await reportNode(probe, 'holder', { volumesInUse: ['kubernetes.io/csi/example.com^disk'] })
  await probe.plane.sleep(1)
}

export const whenDetached = (probe: Probes, limitS: number) =>
  probe.when(async () => (await probe.get(attachments))?.items.length === 0, limitS)

const volume: Experiment = {
  name: 'volume in use',
  nodes: 0,
  async run(probe) {
    await attachVolume(probe)
    await probe.request('DELETE', `${pods}/db`, { gracePeriodSeconds: 0 })
    probe.mark()
    probe.record('it is detached after a forced deletion', await whenDetached(probe, 10))
    await setTaints(probe, 'holder', [{ key: 'node.kubernetes.io/out-of-service', effect: 'NoExecute' }])
    probe.mark()
    probe.record('it is detached after the out-of-service taint', await whenDetached(probe, 10))
  }
}

const neverReports: Experiment = {
  name: 'node never reports',
  nodes: 0,
  async run(probe) {
    await probe.request('POST', '/api/v1/nodes', named('mute'))
    probe.mark()
    const marked = await probe.when(async () => (await nodeOf(probe, 'mute')).status.conditions, 90)
    await probe.plane.sleep(7)
    const node = await nodeOf(probe, 'mute')
    const conditions = node.status.conditions?.map(({ type, status, reason }) => `${type} ${status} ${reason}`).sort()
    probe.record('the Node', { marked, conditions, taints: taintsOf(node) })
  }
}

export const nodeReportExperiments = [neverReports, notReady, notReadyAtTakeover, swappedTaint, volume]
