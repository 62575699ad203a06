// Lists every kind of fault target, with what the fault must and must not affect. The expectations are hard-coded, not
// read from the cluster.

import { type ClusterUnderTest, eventually } from './cluster-under-test.js'
import { canWrite, nextName, podsPath } from './health-checks.js'

export interface TargetCase {
  /** The fields of the fault that select its target. */
  readonly selector: { readonly targets: readonly string[]; readonly pick?: number; readonly user?: string }
  /**
   * The machines, components or pods that must be affected. With `pick`, only that many are, and the others must stay
   * healthy.
   */
  readonly victims: readonly string[]
  readonly unaffected?: readonly string[]
  /** Skips the health check before the fault, because that check would start the controller. */
  readonly isUnstarted?: true
}

/** The cases by kind of target. A case may first create the objects that it targets. */
export type TargetCases = Readonly<Record<string, (cluster: ClusterUnderTest) => TargetCase | Promise<TargetCase>>>

const targeting = (target: string, victims: readonly string[], unaffected: readonly string[] = []): TargetCase => ({
  selector: { targets: [target] },
  victims,
  unaffected
})
const pickingOne = (target: string, victims: readonly string[]): TargetCase => ({
  selector: { targets: [target], pick: 1 },
  victims
})

export const namedNodes: TargetCases = {
  'a machine': () => targeting('worker-1', ['worker-1'], ['worker-2']),
  'a thread': () => targeting('worker-2/kubelet', ['worker-2'], ['worker-3']),
  'a glob': () => targeting('w*-3', ['worker-3'], ['worker-1']),
  'a group': () => targeting('worker-1,worker-2', ['worker-1', 'worker-2'], ['worker-3']),
  'a zone': () => targeting('zone/a', ['worker-1', 'worker-3'], ['worker-2'])
}

export const nodes: TargetCases = {
  ...namedNodes,
  'a random instance of a role': () => pickingOne('kubelet', ['worker-1', 'worker-2', 'worker-3'])
}

export const components: TargetCases = {
  'a component': () => targeting('control-0/scheduler', ['scheduler'], ['deployment-controller']),
  'a role': () => targeting('scheduler', ['scheduler'], ['deployment-controller']),
  'an actor': () => targeting('control-0/deployment-controller', ['deployment-controller'], ['scheduler']),
  'a controller': () => targeting('deployment-controller', ['deployment-controller'], ['scheduler'])
}

/** This case only runs on threads, because simulated containers make no DNS lookups. */
export const dns: TargetCases = { 'the DNS server': () => targeting('dns', ['dns'], ['scheduler']) }

/** Each row must use a different controller, because a controller can only be unstarted once. */
export const unstarted = (name: string): TargetCases => ({
  'a controller that has not started': () => ({ ...targeting(name, [name]), isUnstarted: true })
})

/**
 * Returns the machines of the store's leader and of a follower. With `isEachNeeded`, the third member is killed, so
 * that every write needs both.
 */
async function membersOf(
  cluster: ClusterUnderTest,
  isEachNeeded: boolean
): Promise<{ leader: string; follower: string }> {
  if (isEachNeeded) await cluster.inject({ action: 'kill', targets: ['control-2/store'], stayDown: true })
  await eventually(cluster, () => canWrite(cluster), 60_000)
  const leader = (await cluster.storeLeader())?.split('/')[0] as string
  return { leader, follower: leader === 'control-0' ? 'control-1' : 'control-0' }
}

function storeTargets(isEachNeeded: boolean): TargetCases {
  const withMembers =
    (buildCase: (members: { leader: string; follower: string }) => TargetCase) => async (cluster: ClusterUnderTest) =>
      buildCase(await membersOf(cluster, isEachNeeded))
  return {
    'a machine of the store': withMembers(() => targeting('control-1', ['control-1'])),
    'a member': withMembers(() => targeting('control-1/store', ['control-1'])),
    'the leader': withMembers(({ leader }) => targeting('store:leader', [leader])),
    'a follower': withMembers(({ follower }) => targeting('store:follower', [follower])),
    'a glob of members': withMembers(() => targeting('c*-1/store', ['control-1'])),
    'a random member of a group': withMembers(() =>
      pickingOne('control-0/store,control-1/store', ['control-0', 'control-1'])
    )
  }
}

/** Only two store members run in these cases, so a fault on either affects every write. */
export const neededMembers = storeTargets(true)

/** All store members run in these cases, for faults that are rejected while a member is down. */
export const members = storeTargets(false)

/**
 * The components that have a graceful stop. test/simulation/graceful-stop.slow.test.ts covers the API server, which the
 * checks here need.
 */
export const stoppable: TargetCases = {
  'a kubelet': () => targeting('worker-2/kubelet', ['worker-2'], ['worker-3']),
  'a random kubelet': () => pickingOne('kubelet', ['worker-1', 'worker-2', 'worker-3']),
  'the scheduler': () => targeting('scheduler', ['scheduler'], ['deployment-controller']),
  'the controller manager': () => targeting('control-0/controller-manager', ['deployment-controller'], ['scheduler']),
  'a member': neededMembers['a member'],
  'the leader': neededMembers['the leader']
}

/** These machines run only a store member. */
export const controlMachines: TargetCases = {
  'a control plane machine': neededMembers['a machine of the store']
}

const probe = { httpGet: { port: 80 }, periodSeconds: 1, failureThreshold: 1, timeoutSeconds: 10 }
const container = { name: 'c', image: 'nginx', readinessProbe: probe, livenessProbe: { ...probe, failureThreshold: 3 } }

/** Creates the pods `NAME-0` and `NAME-1` with the label `app=NAME`, and `NAME-other` with another label. */
const withPods = (buildCase: (name: string) => TargetCase) => async (cluster: ClusterUnderTest) => {
  const name = nextName()
  for (const [index, suffix] of ['0', '1', 'other'].entries()) {
    const metadata = { name: `${name}-${suffix}`, labels: { app: suffix === 'other' ? suffix : name } }
    await cluster.request('POST', podsPath, {
      metadata,
      spec: { nodeName: `worker-${index + 1}`, containers: [container] }
    })
  }
  return buildCase(name)
}

export const pods: TargetCases = {
  'a pod': withPods(name => targeting(`pod/${name}-0`, [`${name}-0`], [`${name}-1`])),
  'a glob of pods': withPods(name => targeting(`pod/default/${name}-?`, [`${name}-0`, `${name}-1`], [`${name}-other`])),
  'pods by label': withPods(name => targeting(`pod/app=${name}`, [`${name}-0`, `${name}-1`], [`${name}-other`])),
  'a random pod': withPods(name => pickingOne(`pod/app=${name}`, [`${name}-0`, `${name}-1`]))
}

/**
 * The case for faults without targets. The row's health check receives the names "hit" and "spared", and defines their
 * meaning.
 */
export const noTarget: TargetCases = {
  'no target': ({ simulated }) => ({
    selector: { targets: [], user: simulated ? 'system:root' : 'kubernetes-admin' },
    victims: ['hit'],
    unaffected: ['spared']
  })
}
