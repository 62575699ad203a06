// Measures how long a real node and an additional kabuki instance take to join a cluster. It also counts the real
// node's requests in the audit log.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import {
  ControlPlane,
  type ControlPlaneMember,
  type Lab,
  type Machine,
  nodeRepository
} from '../build/emulated-machines/index.js'
import { median } from './measurement-rounds.js'
import { createAdminClient, readUntil } from './multi-machine-admin-client.js'
import { readRevision, readWritesBetween, totalBytes } from './read-past-etcd-writes.js'
import type { Measurement } from './scenario.js'

const extraMembers = 3
const settleMs = 2_000
/** This covers two renewals of a kubelet's Lease, which are a little more than ten seconds apart. */
const idleMs = 20_400
const auditLog = 'audit.log'
const policy = {
  apiVersion: 'audit.k8s.io/v1',
  kind: 'Policy',
  omitStages: ['RequestReceived'],
  rules: [
    { level: 'Metadata', users: ['system:node:far-1', 'system:serviceaccount:kube-system:kube-proxy'] },
    { level: 'Metadata', userGroups: ['system:bootstrappers'] }
  ]
}

interface AuditEvent {
  readonly auditID: string
  readonly stage: string
  readonly verb: string
  readonly objectRef?: { readonly resource: string }
}

interface ObjectWithConditions {
  readonly status: { readonly conditions?: readonly { readonly type: string; readonly status: string }[] }
}

const isReady = ({ status }: ObjectWithConditions): boolean =>
  status.conditions?.some(condition => condition.type === 'Ready' && condition.status === 'True') === true

export async function measureJoins(lab: Lab): Promise<Measurement[]> {
  const node = await lab.node('far-1')
  const policyFile = path.join(node.directory, 'policy.json') // Every machine sees the host's files.
  fs.writeFileSync(policyFile, JSON.stringify(policy))
  const args = ['--audit-policy-file', policyFile, '--audit-log-path', auditLog, '--audit-log-mode', 'blocking']
  const controlPlane = await ControlPlane.start(lab, { skewsMs: [0], args })
  const first = controlPlane.members[0] as ControlPlaneMember
  const load = createAdminClient(first)
  const joinCommand = await first.machine.run(
    controlPlane.command(first, 'node', 'join-command', '--image-repository', nodeRepository)
  )
  const startMs = performance.now()
  const [readyMs] = await Promise.all([readUntil(load, `/api/v1/nodes/${node.name}`, isReady), node.run(joinCommand)])
  const proxies = `/api/v1/namespaces/kube-system/pods?fieldSelector=spec.nodeName%3D${node.name}`
  await readUntil<{ items: ObjectWithConditions[] }>(load, proxies, ({ items }) => items.some(isReady))
  const memberJoinMs = await measureMemberJoinMs(lab, controlPlane, first)
  // The image list is the last status that a new kubelet reports, half a minute after it starts.
  await readUntil<{ status: { images?: unknown[] } }>(
    load,
    `/api/v1/nodes/${node.name}`,
    ({ status }) => status.images !== undefined
  )
  load.close()
  return [
    { name: 'a real node joins, from the printed line to Ready', unit: 's', value: (readyMs - startMs) / 1e3 },
    { name: 'a further kabuki joins, until its three nodes are Ready', unit: 's', value: memberJoinMs / 1e3 },
    ...(await measureNodeCosts(node, first, controlPlane.etcdUrls[0] as string))
  ]
}

async function measureMemberJoinMs(lab: Lab, controlPlane: ControlPlane, first: ControlPlaneMember): Promise<number> {
  const keys = path.join(first.machine.directory, 'handed-over')
  await first.machine.run(controlPlane.command(first, 'member', 'keys', keys))
  const tookMs: number[] = []
  for (let count = 1; count <= extraMembers; count++) {
    const machine = await lab.machine(`further-${count}`)
    const startMs = performance.now()
    await controlPlane.startKabuki(
      { machine, dataDir: path.join(machine.directory, 'data'), url: '', skewMs: 0 },
      '--member-keys',
      keys
    )
    tookMs.push(performance.now() - startMs)
  }
  return median(tookMs)
}

async function measureNodeCosts(node: Machine, member: ControlPlaneMember, etcdUrl: string): Promise<Measurement[]> {
  const readAuditLog = (): AuditEvent[] =>
    (fs.readFileSync(path.join(member.machine.directory, auditLog), 'utf8').match(/.+\n/g) ?? []).map(line =>
      JSON.parse(line)
    )
  await sleep(settleMs)
  const [joining, from] = [readAuditLog(), await readRevision(etcdUrl)]
  await sleep(idleMs)
  const [all, to] = [readAuditLog(), await readRevision(etcdUrl)]
  const written = (await readWritesBetween(etcdUrl, from, to)).filter(({ key }) => key.includes(node.name))
  const idle = all.slice(joining.length).filter(({ stage }) => stage === 'ResponseComplete')
  const watches = all.filter(
    event => event.stage === 'ResponseStarted' && all.findLast(({ auditID }) => auditID === event.auditID) === event
  )
  const perMinute = 60_000 / idleMs
  return [
    {
      name: 'a real node: requests to join',
      unit: 'requests',
      value: new Set(joining.map(({ auditID }) => auditID)).size
    },
    { name: 'a real node: connections', unit: 'open', value: countConnections(node, Number(new URL(member.url).port)) },
    { name: 'a real node: watches', unit: 'open', value: watches.length, also: countByRequestType(watches) },
    {
      name: 'a real node: requests when idle',
      unit: 'per minute',
      value: idle.length * perMinute,
      also: countByRequestType(idle)
    },
    { name: 'a real node: writes to etcd when idle', unit: 'per minute', value: written.length * perMinute },
    { name: 'a real node: bytes to etcd when idle', unit: 'per minute', value: totalBytes(written) * perMinute }
  ]
}

function countByRequestType(events: readonly AuditEvent[]): Record<string, number> {
  const counts: Record<string, number> = {}
  for (const name of events.map(({ verb, objectRef }) => `${verb} ${objectRef?.resource ?? 'other'}`))
    counts[name] = (counts[name] ?? 0) + 1
  return counts
}

/** Counts the machine's established TCP connections to the given port, at any address. */
function countConnections({ pid }: Machine, port: number): number {
  const established = new RegExp(`:${port.toString(16).padStart(4, '0')} 01 `, 'gi')
  return fs.readFileSync(`/proc/${pid}/net/tcp`, 'utf8').match(established)?.length ?? 0
}
