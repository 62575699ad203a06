// Measures failover when three kabuki instances on three etcd members lose their most important machine without
// warning, as in a power failure.
//
// That machine runs the leading controller manager and scheduler, etcd's leader, and the etcd member that all kabuki
// instances connect to.

import { setTimeout as sleep } from 'node:timers/promises'
import { ControlPlane, type ControlPlaneMember, type Lab } from '../build/emulated-machines/index.js'
import { type HttpLoad, requireSuccess } from './http-load.js'
import { createAdminClient, readUntil } from './multi-machine-admin-client.js'
import { configMap, createNamespace } from './sample-config-maps.js'
import type { Measurement } from './scenario.js'

const attemptEveryMs = 50
const timeoutMs = 60_000
const leases = '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases'
const pods = '/api/v1/namespaces/default/pods'
const replicaSets = '/apis/apps/v1/namespaces/default/replicasets'
const podSpec = { containers: [{ name: 'web', image: 'nginx' }] }

export async function measureFailover(lab: Lab): Promise<Measurement[]> {
  const controlPlane = await ControlPlane.start(lab, { args: ['--nodes', '1'] })
  const [victim, survivor] = controlPlane.members as [ControlPlaneMember, ControlPlaneMember]
  const load = createAdminClient(survivor)
  const base = await createNamespace(load, 'failover')
  for (const name of ['kube-controller-manager', 'kube-scheduler'])
    await readUntil<{ spec: { holderIdentity?: string } }>(load, `${leases}/${name}`, ({ spec }) =>
      /^control-0\//.test(spec.holderIdentity ?? '')
    )
  await moveEtcdLeader(controlPlane, victim)
  victim.machine.cut()
  const lostMs = performance.now()
  const [writtenMs] = await Promise.all([waitForFirstWrite(load, base), victim.machine.kill()])
  const labels = { app: 'web' }
  const spec = { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: podSpec } }
  requireSuccess(
    await load.request('POST', replicaSets, {
      apiVersion: 'apps/v1',
      kind: 'ReplicaSet',
      metadata: { name: 'web' },
      spec
    })
  )
  requireSuccess(
    await load.request('POST', pods, { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'alone' }, spec: podSpec })
  )
  const [podCreatedMs, scheduledMs] = await Promise.all([
    readUntil<{ items: unknown[] }>(load, `${pods}?labelSelector=app%3Dweb`, ({ items }) => items.length > 0),
    readUntil<{ spec: { nodeName?: string } }>(load, `${pods}/alone`, pod => pod.spec.nodeName !== undefined)
  ])
  load.close()
  const timeUntil = (milestone: string, atMs: number): Measurement => ({
    name: `a machine is lost, until ${milestone}`,
    unit: 's',
    value: (atMs - lostMs) / 1e3
  })
  return [
    timeUntil('a write succeeds', writtenMs),
    timeUntil('another controller manager makes a pod', podCreatedMs),
    timeUntil('another scheduler binds one', scheduledMs)
  ]
}

async function moveEtcdLeader({ etcdUrls }: ControlPlane, { machine }: ControlPlaneMember): Promise<void> {
  const etcdctl = (...args: string[]) => machine.run(['etcdctl', '--endpoints', etcdUrls.join(), ...args])
  const id = new RegExp(`^(\\w+), started, ${machine.name},`, 'm').exec(await etcdctl('member', 'list'))?.[1]
  await etcdctl('move-leader', id ?? '')
}

/** Returns the time of the first successful write. Attempts overlap, because each may hang until its deadline. */
async function waitForFirstWrite(load: HttpLoad, base: string): Promise<number> {
  let writtenMs: number | undefined
  for (let n = 0; writtenMs === undefined; n++) {
    if (n * attemptEveryMs > timeoutMs) throw new Error(`no write succeeded in ${timeoutMs / 1000} s`)
    load.request('POST', base, configMap(n)).then(
      ({ status }) => {
        if (status === 201) writtenMs ??= performance.now()
      },
      () => undefined
    )
    await sleep(attemptEveryMs)
  }
  return writtenMs
}
