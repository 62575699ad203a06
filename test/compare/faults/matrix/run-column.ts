// Runs all rows at once under the faults of one column, as an experiment whose results are the facts of each row.

import type { Experiment, Probes } from '../experiment.js'
import { isReady, named } from '../experiments/objects.js'
import { type Column, defaultDurationS, laterS, recoveryS } from './columns.js'
import { bystander, ObjectBuilder, victim } from './objects.js'
import { Observer } from './observer.js'
import { pathOf } from './paths.js'
import { readRow, saveBackup } from './restore.js'
import { firstStepS, type Row, type Step } from './row.js'
import type { SheetColumn } from './sheets.js'

const webhookConfigurations = '/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations'
const stepTimeoutS = 20
/** The containers are counted at this time of the fault, between the steps and crashes of the rows. */
const countAtS = 48
const podOwners = ['pods', 'deployments', 'statefulsets', 'daemonsets']
/** A new pod's last Events follow its readiness. */
const settleS = 3

interface RowStep {
  readonly row: string
  readonly step: Step
}

export const endSOf = ({ durationS = defaultDurationS }: Column): number => durationS + recoveryS

/** Resolves to the status of the response. */
async function perform(probe: Probes, { row, step }: RowStep) {
  const send = async (method: string, target: string, body?: object) =>
    (await probe.send(method, pathOf(target, row), body, { timeoutS: stepTimeoutS })).status
  if ('create' in step) return send('POST', step.create, step.body)
  if ('patch' in step) return send('PATCH', step.patch, step.body)
  if ('delete' in step) return send('DELETE', step.delete, step.body)
  const { status, body } = await probe.send('GET', pathOf('pods', row), undefined, { timeoutS: stepTimeoutS })
  if (status !== 200) return status
  const pods = body.items.filter(({ metadata }) => metadata.deletionTimestamp === undefined)
  const [oldest] = pods.sort((a, b) => a.metadata.creationTimestamp.localeCompare(b.metadata.creationTimestamp))
  if (oldest === undefined) return 404
  const { name } = oldest.metadata
  return send('POST', `pods/${name}/eviction`, { apiVersion: 'policy/v1', kind: 'Eviction', ...named(name) })
}

async function setUp(probe: Probes, rows: readonly Row[], steps: readonly RowStep[]): Promise<void> {
  for (const { name } of rows) await probe.request('POST', '/api/v1/namespaces', named(name))
  for (const { name } of rows)
    await probe.require('a service account exists', () => probe.get(pathOf('serviceaccounts/default', name)))
  let readyPodCount = 0
  for (const rowStep of steps.filter(({ step }) => step.atS === 'before')) {
    if (podOwners.includes(rowStep.step.create)) readyPodCount += rowStep.step.body.spec.replicas ?? 1
    const status = await perform(probe, rowStep)
    if (!(Number(status) < 300)) throw new Error(`the row ${rowStep.row} could not be set up: ${status}`)
  }
  const readyPods = async () =>
    (await probe.list(pathOf('pods'))).filter(pod => pod.metadata.namespace !== 'default' && isReady(pod))
  await probe.require('the pods are ready', async () => (await readyPods()).length >= readyPodCount)
  await probe.plane.sleep(settleS)
}

/** A pod that moves finds its image on the other node, as it does on the first. */
async function pullImage(probe: Probes, build: ObjectBuilder): Promise<void> {
  await probe.require('a service account exists', () => probe.get(pathOf('serviceaccounts/default', 'default')))
  const spec = { nodeName: bystander, nodeSelector: {}, restartPolicy: 'Never' }
  await probe.request('POST', pathOf('pods', 'default'), build.pod({ runS: 1, spec }))
}

async function webhookOf({ plane }: Probes, type: Column['webhook']) {
  const common = {
    name: `${type}.example.com`,
    admissionReviewVersions: ['v1'],
    sideEffects: 'None',
    rules: [{ apiGroups: [''], apiVersions: ['v1'], resources: ['pods'], operations: ['CREATE'] }]
  }
  if (type === 'dead') return { ...common, clientConfig: { service: { namespace: 'default', name: 'missing' } } }
  return { ...common, failurePolicy: 'Ignore', timeoutSeconds: 12, clientConfig: await plane.startHangingServer() }
}

async function runColumn(probe: Probes, column: SheetColumn): Promise<void> {
  const { plane } = probe
  const { rows, faults = [], laterFaults = [], durationS = defaultDurationS } = column
  const build = new ObjectBuilder(plane)
  const steps = rows.flatMap(row => row.steps(build).map(step => ({ row: row.name, step })))
  const readingRows = rows.filter(({ reads }) => reads !== undefined)
  const webhook = column.webhook && (await webhookOf(probe, column.webhook))
  await pullImage(probe, build)
  await setUp(probe, rows, steps)
  const restoreBackup = column.restore && (await saveBackup(probe, column.restore))
  const observer = new Observer(probe)
  const startS = plane.nowS() - firstStepS
  const at = (seconds: number) => plane.sleep(Math.max(0, startS + seconds - plane.nowS()))
  const performAt = async (rowStep: RowStep) => {
    const atS = Number(rowStep.step.atS)
    await at(atS)
    const status = await perform(probe, rowStep)
    const isAccepted = Number(status) < 300
    if (atS < 0 && !isAccepted) throw new Error(`the row ${rowStep.row} failed before the fault: ${status}`)
    if (!isAccepted) observer.note(rowStep.row, `the request at ${atS} s failed`)
  }
  const countContainers = async (moment: string) => {
    const namespaces = await plane.runningContainers()
    for (const row of new Set(namespaces))
      observer.note(row, `containers ${moment}: ${namespaces.filter(other => other === row).length}`)
  }
  const readRows = async (moment: string) => {
    for (const row of readingRows)
      for (const fact of await readRow(probe, row)) observer.note(row.name, `${moment}, ${fact}`)
  }
  const injectFaults = async () => {
    await at(0)
    observer.start()
    await restoreBackup?.()
    if (webhook) await probe.request('POST', webhookConfigurations, { ...named('matrix'), webhooks: [webhook] })
    await probe.inject(...faults)
    await at(laterS)
    await probe.inject(...laterFaults)
    await at(countAtS)
    await countContainers('during')
    await readRows('during')
    await at(durationS)
    if (webhook) await probe.request('DELETE', `${webhookConfigurations}/matrix`)
    await probe.heal()
    await at(endSOf(column))
    if (readingRows.length > 0) await countContainers('afterwards')
    await readRows('afterwards')
  }
  const timedSteps = steps.filter(({ step }) => step.atS !== 'before').map(performAt)
  await Promise.all([injectFaults(), ...timedSteps]).finally(() => observer.stop())
  // A node that stays down shows a defect of the plane, and its run must not be recorded.
  if (column.restore === undefined)
    await probe.require('the node is ready again', async () => isReady(await probe.get(pathOf(`nodes/${victim}`))))
  for (const { name } of rows) probe.record(name, observer.facts.get(name) ?? {})
}

export const experimentOf = (column: SheetColumn): Experiment => ({
  name: column.id,
  nodes: 2,
  run: probe => runColumn(probe, column)
})
