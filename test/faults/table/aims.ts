// Lists every kind of fault target, with what the fault must and must not affect. The expectations are hard-coded, not
// read from the cluster.

import { becomes, type Subject } from './subject.js'
import { nextName, podsPath, writes } from './works.js'

export interface Aim {
  /** The fields of the fault that select its target. */
  readonly whom: { readonly targets: readonly string[]; readonly pick?: number; readonly user?: string }
  /** The machines, components or pods that must be affected. With `pick`, only that many are, and the others must stay healthy. */
  readonly victims: readonly string[]
  readonly spared?: readonly string[]
  /** Skips the health check before the fault, because that check would start the controller. */
  readonly isUnstarted?: true
}

/** The cases by kind of target. A case may first create the objects that it targets. */
export type Aims = Readonly<Record<string, (cluster: Subject) => Aim | Promise<Aim>>>

const at = (target: string, victims: readonly string[], spared: readonly string[] = []): Aim => ({
  whom: { targets: [target] },
  victims,
  spared
})
const drawn = (target: string, victims: readonly string[]): Aim => ({ whom: { targets: [target], pick: 1 }, victims })

export const named: Aims = {
  'a machine': () => at('worker-1', ['worker-1'], ['worker-2']),
  'a thread': () => at('worker-2/kubelet', ['worker-2'], ['worker-3']),
  'a glob': () => at('w*-3', ['worker-3'], ['worker-1']),
  'a group': () => at('worker-1,worker-2', ['worker-1', 'worker-2'], ['worker-3']),
  'a zone': () => at('zone/a', ['worker-1', 'worker-3'], ['worker-2'])
}

export const nodes: Aims = { ...named, 'a random instance of a role': () => drawn('kubelet', ['worker-1', 'worker-2', 'worker-3']) }

export const components: Aims = {
  'a component': () => at('control-0/scheduler', ['scheduler'], ['deployment-controller']),
  'a role': () => at('scheduler', ['scheduler'], ['deployment-controller']),
  'an actor': () => at('control-0/deployment-controller', ['deployment-controller'], ['scheduler']),
  'a controller': () => at('deployment-controller', ['deployment-controller'], ['scheduler'])
}

/** This case only runs on threads, because simulated containers make no DNS lookups. */
export const dns: Aims = { 'the DNS server': () => at('dns', ['dns'], ['scheduler']) }

/** Each row must use a different controller, because a controller can only be unstarted once. */
export const unstarted = (name: string): Aims => ({
  'a controller that has not started': () => ({ ...at(name, [name]), isUnstarted: true })
})

/**
 * Returns the machines of the store's leader and of a follower. With `isEachNeeded`, the third member is killed, so
 * that every write needs both.
 */
async function membersOf(cluster: Subject, isEachNeeded: boolean): Promise<{ leader: string; follower: string }> {
  if (isEachNeeded) await cluster.inject({ action: 'kill', targets: ['control-2/store'], stayDown: true })
  await becomes(cluster, () => writes(cluster), 60_000)
  const leader = (await cluster.storeLeader())?.split('/')[0] as string
  return { leader, follower: leader === 'control-0' ? 'control-1' : 'control-0' }
}

function storeAims(isEachNeeded: boolean): Aims {
  const of = (aim: (members: { leader: string; follower: string }) => Aim) => async (cluster: Subject) =>
    aim(await membersOf(cluster, isEachNeeded))
  return {
    'a machine of the store': of(() => at('control-1', ['control-1'])),
    'a member': of(() => at('control-1/store', ['control-1'])),
    'the leader': of(({ leader }) => at('store:leader', [leader])),
    'a follower': of(({ follower }) => at('store:follower', [follower])),
    'a glob of members': of(() => at('c*-1/store', ['control-1'])),
    'a random member of a group': of(() => drawn('control-0/store,control-1/store', ['control-0', 'control-1']))
  }
}

/** Only two store members run in these cases, so a fault on either affects every write. */
export const neededMembers = storeAims(true)

/** All store members run in these cases, for faults that are rejected while a member is down. */
export const members = storeAims(false)

const probe = { httpGet: { port: 80 }, periodSeconds: 1, failureThreshold: 1, timeoutSeconds: 10 }
const container = { name: 'c', image: 'nginx', readinessProbe: probe, livenessProbe: { ...probe, failureThreshold: 3 } }

/** Creates the pods `NAME-0` and `NAME-1` with the label `app=NAME`, and `NAME-other` with another label. */
const withPods = (aim: (name: string) => Aim) => async (cluster: Subject) => {
  const name = nextName()
  for (const [at, end] of ['0', '1', 'other'].entries()) {
    const metadata = { name: `${name}-${end}`, labels: { app: end === 'other' ? end : name } }
    await cluster.request('POST', podsPath, { metadata, spec: { nodeName: `worker-${at + 1}`, containers: [container] } })
  }
  return aim(name)
}

export const pods: Aims = {
  'a pod': withPods(name => at(`pod/${name}-0`, [`${name}-0`], [`${name}-1`])),
  'a glob of pods': withPods(name => at(`pod/default/${name}-?`, [`${name}-0`, `${name}-1`], [`${name}-other`])),
  'pods by label': withPods(name => at(`pod/app=${name}`, [`${name}-0`, `${name}-1`], [`${name}-other`])),
  'a random pod': withPods(name => drawn(`pod/app=${name}`, [`${name}-0`, `${name}-1`]))
}

/** The case for faults without targets. The row's health check receives the names "hit" and "spared", and defines their meaning. */
export const nobody: Aims = {
  'no target': ({ simulated }) => ({
    whom: { targets: [], user: simulated ? 'system:root' : 'kubernetes-admin' },
    victims: ['hit'],
    spared: ['spared']
  })
}
