// Lists the effects that each fault has on each kind of target in a real cluster. All runtimes share these
// expectations.

import {
  duplicates,
  fails,
  isAhead,
  isNotImplemented,
  isStale,
  reorders,
  reports,
  type Symptom,
  stops,
  timerFires
} from './symptoms.js'

export const targets = {
  node: 'worker-1',
  pod: 'pod/victim',
  label: 'pod/app=victim',
  kubelet: 'worker-1/kubelet',
  'kube-proxy': 'worker-1/kube-proxy',
  DNS: 'dns',
  'control plane': 'control-0',
  'hostNetwork pod': 'pod/victim',
  'hostNetwork node': 'worker-1'
}

export type TargetKind = keyof typeof targets

export interface Expectation {
  readonly symptoms: readonly Symptom[]
  /** The keys that must stay healthy during the fault. */
  readonly unaffected?: readonly string[]
  /** The symptoms that must appear once the fault has ended. */
  readonly afterwards?: readonly Symptom[]
}

/** A pod cannot see this effect, because components hide it. The rows in ../table observe it through the API. */
export const inComponents = 'in components'

export interface Variant {
  /** The text that follows the fault's name in test titles. */
  readonly flags?: string
  readonly options?: object
  readonly extraArgument?: string
  /** A second fault to inject, without which the first has no visible effect. */
  readonly trigger?: object
  /** The cluster would take minutes to recover, so the next cell of the fault matrix gets a new cluster. */
  readonly isFinal?: true
  readonly on: Partial<Record<TargetKind, Expectation | typeof inComponents>>
}

const onNode = (expectation: Expectation) => ({ node: expectation, 'hostNetwork node': expectation })
const onPod = (expectation: Expectation) => {
  const sparing = {
    ...expectation,
    unaffected: [...(expectation.unaffected ?? []), 'neighbour.service', 'peer.neighbour']
  }
  return { pod: sparing, label: sparing, 'hostNetwork pod': sparing }
}

const incoming = ['peer.service', 'peer.direct', 'peer.ingress', 'host.nodePort', 'host.ingress'].map(fails)
const outgoing = ['service', 'direct', 'ingress', 'lookup', 'host', 'api', 'udp'].map(key => fails(`victim.${key}`))
const notReady = fails('status.ready')
const restarts = [
  reports('status.start', 'yes', 'restarts'),
  reports('victim.start', 'yes', 'restarts'),
  reports('victim.emptyDir', 'kept', 'emptyDir')
]
const isDown = { symptoms: [stops, ...incoming, notReady], unaffected: ['peer.canary'] }
const apiFails = { symptoms: [fails('victim.api'), fails('host.api')], unaffected: ['victim.service', 'peer.service'] }

const staleFiles = isStale('victim.config', 'peer.config', 'files')
const staleRules = isStale('victim.canary', 'peer.canary', 'Service rules', /kube-proxy/)
const staleComponents = {
  kubelet: {
    symptoms: [staleFiles, isStale('status.newPod', 'host.change', 'status')],
    unaffected: ['victim.service', 'peer.service']
  },
  'kube-proxy': { symptoms: [staleRules], unaffected: ['victim.direct', 'peer.service'] }
}
const stoppedComponents = {
  ...staleComponents,
  DNS: { symptoms: [fails('victim.lookup'), fails('peer.lookup')], unaffected: ['victim.direct'] },
  'control plane': apiFails
}

const isolation = {
  ...onNode({
    symptoms: [...incoming, ...outgoing, notReady],
    unaffected: ['victim.neighbour', 'peer.canary', 'peer.lookup']
  }),
  ...onPod({
    symptoms: [...incoming, ...outgoing, fails('victim.neighbour'), { ...notReady, warning: /have no traffic/ }],
    unaffected: ['victim.time']
  }),
  'control plane': { ...apiFails, symptoms: [fails('victim.api'), isStale('status.newPod', 'host.change', 'status')] }
}

function noise(symptom: Symptom): Variant['on'] {
  const expectation = { symptoms: [symptom], unaffected: ['victim.service'] }
  return { ...onNode(expectation), ...onPod(expectation), 'control plane': inComponents }
}

const clock = (...symptoms: Symptom[]): Variant['on'] => ({
  ...onNode({ symptoms, unaffected: ['peer.time'] }),
  'control plane': inComponents
})
const unsyncedData = isNotImplemented('victim.emptyDir', 'unsynced data', /unsynced/)

/** The variants to test, keyed by fault name. */
export const variants: Readonly<Record<string, readonly Variant[]>> = {
  kill: [
    {
      on: {
        ...onNode({ symptoms: restarts }),
        ...onPod({ symptoms: restarts }),
        ...{ kubelet: inComponents, 'kube-proxy': inComponents, DNS: inComponents, 'control plane': inComponents }
      }
    },
    {
      flags: '--stay-down',
      options: { stayDown: true },
      on: { ...onNode({ ...isDown, afterwards: restarts }), ...stoppedComponents }
    },
    {
      flags: '--power',
      options: { stayDown: true, power: true },
      on: {
        ...onNode({ ...isDown, symptoms: [...isDown.symptoms, unsyncedData], afterwards: restarts }),
        ...stoppedComponents
      }
    }
  ],
  stop: [{ on: { ...staleComponents, 'control plane': apiFails } }],
  pause: [{ on: { ...onNode(isDown), ...onPod(isDown), ...stoppedComponents } }],
  partition: [{ on: isolation }],
  cut: [{ on: isolation }],
  slow: [{ options: { by: '10s' }, on: isolation }],
  lose: [{ options: { share: 1 }, on: isolation }],
  duplicate: [{ options: { share: 1 }, on: noise(duplicates) }],
  reorder: [{ options: { share: 0.5 }, on: noise(reorders) }],
  skew: [{ options: { by: '10m' }, on: clock(...isAhead(590)) }],
  drift: [{ options: { rate: 10 }, on: clock(...isAhead(10)) }],
  jump: [{ options: { by: '40m' }, on: clock(...isAhead(2_390), timerFires) }],
  exhaust: [
    {
      extraArgument: 'disk',
      isFinal: true,
      on: onNode({ symptoms: [...isDown.symptoms, isNotImplemented('victim.start', 'the shortage', /do not run out/)] })
    }
  ],
  shutdown: [{ options: { grace: '0=1s' }, on: { ...onNode(isDown), 'control plane': apiFails } }],
  terminate: [{ isFinal: true, on: onNode(isDown) }],
  'slow-disk': [{ options: { by: '2s' }, on: { 'control plane': apiFails } }],
  'fill-disk': [{ on: { 'control plane': apiFails } }],
  'fail-disk': [{ options: { share: 1 }, on: { 'control plane': apiFails } }],
  'corrupt-disk': [{ options: { acceptLoss: true }, isFinal: true, on: { 'control plane': apiFails } }],
  crash: [{ on: onPod(isDown) }],
  'fail-probe': [
    { on: onPod({ symptoms: [fails('peer.service'), notReady], unaffected: ['peer.direct', 'victim.service'] }) }
  ],
  'fail-pull': [{ trigger: { action: 'kill', targets: ['pod/victim'] }, on: onPod(isDown) }],
  api: [
    {
      options: { watch: 'hold' },
      on: {
        ...staleComponents,
        ...onNode({ symptoms: [...staleComponents.kubelet.symptoms, staleRules] }),
        DNS: { symptoms: [isStale('peer.lookup', 'peer.canary', 'lookups', /DNS/)] },
        'control plane': { symptoms: [isStale('status.endpoints', 'host.change', 'endpoints')] }
      }
    }
  ]
}
