// Runs one seed in which pods start, exit and are deleted on one node, while a share of its kubelet's status writes
// fails. Once the failures have ended, each pod's phase must be what its container did.

import { pick, seededRandom } from '../../lib/runtime/std/index.js'
import { Cluster, inDefault, podOf } from '../simulation/simulated-cluster.js'
import type { RunnerResult } from './workloads.js'

export interface NodePlan {
  readonly pods: number
  readonly failingShare: number
}

const phaseGuarantees = {
  written: 'once all faults have ended, the phase of a pod is what its containers did',
  final: 'a deleted pod ends as Succeeded or Failed'
} as const

/** This exceeds the period of the kubelet's status sync. */
const recoverySeconds = 15
const exiting = (code: number) => ({ 'kabuki.dev/run-seconds': '2', 'kabuki.dev/exit-code': String(code) })
const stories = [
  { phase: 'Running' },
  { phase: 'Succeeded', annotations: exiting(0) },
  { phase: 'Failed', annotations: exiting(1) },
  { phase: 'Succeeded', isDeleted: true },
  // This pod never starts, because its ConfigMap does not exist.
  { phase: 'Failed', isDeleted: true, volumes: [{ name: 'settings', configMap: { name: 'missing' } }] }
]

export function runSeed(seed: number, plan: NodePlan): RunnerResult {
  const random = seededRandom(seed)
  const cluster = new Cluster({ nodes: 1, stores: 1 }, seed)
  const pods = Array.from({ length: plan.pods }, (_, index) => ({ name: `pod-${index}`, ...pick(random, stories) }))
  const failure = { verb: 'patch', resource: 'pods/status', fail: 500, share: plan.failingShare, seed }
  cluster.inject('api', 'worker-1/kubelet', failure)
  for (const { name, annotations, volumes } of pods) {
    const container = { name: 'main', image: 'nginx', volumeMounts: volumes && [{ name: 'settings', mountPath: '/s' }] }
    const pod = podOf(name, { nodeName: 'worker-1', restartPolicy: 'Never', containers: [container], volumes })
    const metadata = { name, annotations, finalizers: ['example.com/hold'] }
    cluster.request('POST', `${inDefault}/pods`, { ...pod, metadata })
  }
  cluster.wait(3)
  for (const { name, isDeleted } of pods) if (isDeleted) cluster.request('DELETE', `${inDefault}/pods/${name}`)
  cluster.wait(3)
  cluster.inject('heal', [], { all: true })
  cluster.wait(recoverySeconds)
  const violations = pods.flatMap(({ name, phase, isDeleted }) => {
    const actual = cluster.get(`${inDefault}/pods/${name}`).status.phase
    const guarantee = isDeleted ? phaseGuarantees.final : phaseGuarantees.written
    return actual === phase ? [] : [{ guarantee, excerpt: `${name} is ${actual} instead of ${phase}` }]
  })
  return { violations }
}
