// Lists the pairs of a fault and a kind of target. The catalogue says which targets a fault accepts, and this file adds
// the options that give it a real effect.

import { catalogue, type FaultKind, type TargetType } from '../../../lib/faults/index.js'

export interface Pair {
  readonly name: string
  /** They are injected in this order. */
  readonly faults: readonly object[]
  /** The Deployment is scaled up after the fault, because an idle component would not be missed. */
  readonly scalesUp: boolean
}

/** This stands for the name of the pod on worker-1, which differs between runs. */
export const hitPod = 'pod/HIT'

/** Every run begins with the same roles: control-2 leads the store, and control-0 has the other leaders. */
const targets = {
  node: 'worker-1',
  'leading machine': 'control-0',
  'store:leader': 'store:leader',
  'store:follower': 'control-1/store',
  apiserver: 'control-0/apiserver',
  'scheduler:leader': 'scheduler:leader',
  'controller-manager:leader': 'controller-manager:leader',
  controller: 'replicaset-controller',
  kubelet: 'worker-1/kubelet',
  'kube-proxy': 'worker-1/kube-proxy',
  dns: 'dns',
  pod: hitPod,
  everything: undefined
} as const

type Target = keyof typeof targets

const members: Target[] = ['store:leader', 'store:follower']
const workers: Target[] = ['scheduler:leader', 'controller-manager:leader', 'controller']
const machines: Target[] = ['node', 'leading machine', 'store:leader']
const clients: Target[] = [...workers, 'kubelet', 'kube-proxy', 'dns']
const parts: Target[] = ['node', 'leading machine', ...members, 'apiserver', ...clients]

const targetsByType: Readonly<Record<TargetType, readonly Target[]>> = {
  part: parts,
  component: [...members, 'apiserver', 'scheduler:leader', 'controller-manager:leader', 'kubelet', 'kube-proxy'],
  'part or pod': [...parts, 'pod'],
  'part or nothing': ['node', ...clients, 'everything'],
  rule: [],
  machine: machines,
  // A pod takes disk faults only in a real container, whose program does not follow the cluster's clock.
  'pod or machine': members,
  node: ['node'],
  link: [...machines, 'pod'],
  pod: ['pod'],
  'future pod': ['pod']
}

/** Returns the faults that make up a pair. `fault` has only an action and targets. */
type Variant = (fault: { readonly action: string; readonly targets: readonly string[] }, target: Target) => object[]

const withOptions =
  (options: object = {}): Variant =>
  fault => [{ ...fault, ...options }]

const variants: Readonly<Record<string, Variant>> = {
  kill: (fault, target) => [target === 'pod' ? fault : { ...fault, stayDown: true }],
  stop: withOptions(),
  pause: withOptions(),
  partition: withOptions(),
  cut: withOptions(),
  // A round trip then takes longer than a request may.
  slow: withOptions({ delayMs: 6_000 }),
  // With a smaller share, chance would decide what happens.
  lose: withOptions({ share: 1 }),
  duplicate: withOptions({ share: 1 }),
  reorder: withOptions({ share: 0.3 }),
  skew: withOptions({ byMs: -3_600_000 }),
  drift: withOptions({ rate: 0.1 }),
  jump: withOptions({ byMs: 30_000 }),
  exhaust: fault => [{ ...fault, targets: [...fault.targets, 'memory'] }],
  shutdown: withOptions({ grace: '0=5s' }),
  terminate: withOptions(),
  'slow-disk': withOptions({ delayMs: 8_000 }),
  'fill-disk': withOptions(),
  'fail-disk': withOptions(),
  'corrupt-disk': withOptions(),
  crash: withOptions(),
  'fail-probe': withOptions({ probe: 'liveness' }),
  // An image is pulled only when a container starts.
  'fail-pull': fault => [fault, { ...fault, action: 'kill' }],
  api: withOptions({ fail: 503 })
}

function pairOf(title: string, action: string, target: Target, variant: Variant): Pair {
  const address = targets[target]
  return {
    name: `${title} ${target}`,
    faults: variant({ action, targets: address === undefined ? [] : [address] }, target),
    scalesUp: workers.includes(target)
  }
}

function pairsOf({ name, targetType }: FaultKind): Pair[] {
  const variant = variants[name]
  return variant === undefined ? [] : targetsByType[targetType].map(target => pairOf(name, name, target, variant))
}

export const faultKinds = catalogue.filter(({ endsFaults }) => endsFaults !== true)

export const noFault: Pair = { name: 'no fault', faults: [], scalesUp: false }

export const pairs: readonly Pair[] = [
  noFault,
  ...faultKinds.flatMap(pairsOf),
  // Others notice a kill at once, but a loss of power only by their timeouts.
  ...machines.map(target => pairOf('kill --power', 'kill', target, withOptions({ power: true, stayDown: true })))
]
