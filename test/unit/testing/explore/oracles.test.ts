// Tests the oracles. Each row gives an operator's behavior with and without a fault, and the anomalies that must be
// reported.

import t from 'tap'
import {
  findAnomalies,
  lastStepMatchesReference,
  learnReference,
  type Plan
} from '../../../../lib/testing/explore/analysis/index.js'
import { RunScript } from './fake-run-builder.js'

interface OracleCase {
  /** The fault plan. The default is a kill. */
  readonly plan?: Partial<Plan>
  /**
   * Scripts the "change" step, in which the fault fires, and any later steps. `hasFault` is true in the run with the
   * fault.
   */
  play(s: RunScript, hasFault: boolean): void
  /** Scripts the rest of the "create" step, after the widget is created. */
  before?(s: RunScript): void
  /** The keys of the expected anomalies. The keys of notes are in parentheses. */
  readonly expectedKeys: readonly string[]
  readonly harm?: string
  /** Set if the runner must keep waiting for the expected state. */
  readonly waits?: true
  readonly ignore?: string[]
  /** Additional fields of the "change" step in the run with the fault. */
  readonly step?: object
  /** Scripts a control run that omits the "change" step. */
  control?(s: RunScript): void
}

const secret = (text: string) => ({ data: { password: btoa(text) } })
const pod = (s: RunScript) => s.kubernetes.put('Pod web-0', { metadata: s.ownedBy('Widget web') })
const condition = (type: string, status: string, overrides = {}) => ({ type, status, ...overrides })
const createGeneratedPod = (s: RunScript, writer = s.operator, overrides = {}) => {
  const name = `web-${s.randomSuffix()}`
  writer.put(`Pod ${name}`, { metadata: { generateName: 'web-' }, ...overrides })
  return name
}
const skipping = { plan: { kind: 'gap', skips: true }, step: { isUnseen: true } } as const
const driftPlan = (how: 'delete' | 'edit', name = 'web') =>
  ({ kind: 'drift', child: { resource: 'configmaps', namespace: 'default', name, how, path: ['data', 'a'] } }) as const

/** Differences that must not be reported as bugs. */
const benignCases: Record<string, OracleCase> = {
  'differences in UIDs, timestamps and resource versions are ignored': {
    play: s =>
      s.operator.put('ConfigMap web', {
        metadata: s.ownedBy('Widget web'),
        data: { at: `made ${s.time()}`, resourceVersion: s.number }
      }),
    expectedKeys: []
  },
  'two members that swap their places in the status are a note': {
    play: (s, hasFault) =>
      s.operator.put('Widget web', {
        status: { nodes: hasFault ? { 1: 'waiting', 2: 'joining' } : { 1: 'joining', 2: 'waiting' } }
      }),
    expectedKeys: ['(differs:widget:default/web:status.nodes.1:wrong)']
  },
  'a status that lists a replaced Secret is a note': {
    plan: { kind: 'drift', child: { resource: 'secrets', namespace: 'default', name: 'ca', how: 'delete' } },
    play: (s, hasFault) =>
      s.operator.put('Widget web', { status: { bundle: Array(hasFault ? 2 : 1).fill({ issuer: 'CN=ca' }) } }),
    expectedKeys: ['(differs:widget:default/web:status.bundle.2.issuer:unexpected)']
  },
  'an error that stays after a Secret is replaced is no note': {
    plan: { kind: 'drift', child: { resource: 'secrets', namespace: 'default', name: 'ca', how: 'delete' } },
    play: (s, hasFault) =>
      s.operator.put('Widget web', { status: { issuer: 'CN=ca', ...(hasFault && { problem: 'no CA' }) } }),
    expectedKeys: ['differs:widget:default/web:status.problem:unexpected'],
    waits: true
  },
  'a Unix timestamp is ignored even if all reference runs share it': {
    play: (s, hasFault) =>
      s.operator.put(`ConfigMap backup-${hasFault ? 1800000777 : 1800000000}`, {
        data: { at: hasFault ? '1800000777' : '1800000000' }
      }),
    expectedKeys: []
  },
  'the random name of the token volume is ignored as a list key': {
    play: s =>
      s.kubernetes.put('Pod web-0', {
        spec: { volumes: [{ name: `kube-api-access-${s.randomSuffix()}`, projected: { defaultMode: 420 } }] }
      }),
    expectedKeys: []
  },
  'generated names are ignored, also inside values': {
    play: s => s.operator.put('Widget web', { status: { pods: [createGeneratedPod(s), createGeneratedPod(s)] } }),
    expectedKeys: []
  },
  'random names and keys that the operator generates are ignored': {
    play: s => s.operator.put(`ConfigMap web-x${s.randomSuffix()}`, { data: { [`id-${s.randomSuffix()}`]: 'one' } }),
    expectedKeys: []
  },
  'a different controller revision hash is ignored': {
    play: (s, hasFault) =>
      s.kubernetes.put('Pod web-0', {
        metadata: { labels: { 'controller-revision-hash': hasFault ? 'web-5d8f7' : 'web-77c4b' } }
      }),
    expectedKeys: []
  },
  'addresses and ports that differ between clusters are ignored': {
    play(s, hasFault) {
      const [hostIP, ip] = hasFault ? ['127.9.0.1', '127.9.2.7'] : ['127.3.0.1', '127.3.2.5']
      s.kubernetes.put('Pod web-0', {
        metadata: { annotations: { 'kabuki.dev/port-80': ip } },
        status: { hostIP, podIPs: [{ ip }] }
      })
      s.operator.put('ConfigMap web', { data: { peers: `${ip}:80 on ${hostIP}` } })
      s.operator.put('Service web', {
        spec: { clusterIP: `${ip}0`, clusterIPs: [`${ip}0`], ports: [{ nodePort: hasFault ? 30001 : 30002 }] }
      })
    },
    expectedKeys: []
  },
  'a random password is ignored, also inside a command': {
    play(s) {
      const password = `${s.randomSuffix()}!${s.randomSuffix()}`
      s.operator.put('Secret web', secret(password))
      s.exec('web-0', `login ${password} --session s${s.randomSuffix()}`)
    },
    expectedKeys: []
  },
  'the order of a list is ignored': {
    play: (s, hasFault) =>
      s.operator.put('Widget web', {
        status: { all: [{ a: 1 }, { a: 2 }][hasFault ? 'toReversed' : 'slice'](), n: hasFault ? [2, 1] : [1, 2] }
      }),
    expectedKeys: []
  },
  'traces of a recovery in the status are ignored': {
    play(s, hasFault) {
      const conditions = [
        condition('Ready', 'True', { reason: hasFault ? 'Updated' : 'Created' }),
        ...(hasFault ? [condition('Degraded', 'False')] : [])
      ]
      s.operator.put('Widget web', {
        status: { conditions, took: hasFault ? '3s' : '1s', ...(hasFault && { lastFailed: s.time(), retries: 1 }) }
      })
    },
    expectedKeys: []
  },
  'a missing false condition is ignored after a delayed watch': {
    plan: { kind: 'late' },
    play: (s, hasFault) =>
      s.operator.put('Widget web', {
        status: { conditions: [condition('Ready', 'True'), ...(hasFault ? [] : [condition('Rolling', 'False')])] }
      }),
    expectedKeys: []
  },
  'a periodic command during a long wait is only a note': {
    step: { ms: 61_000, silenceMs: 60_000 },
    play: (s, hasFault) => hasFault && s.exec('web-0', 'health'),
    expectedKeys: ['(also-run:exec.default/web-N:.health)']
  },
  'an extra pod restart from a second controller revision is only a note': {
    before: pod,
    play(s, hasFault) {
      s.operator.put('StatefulSet web')
      for (let times = hasFault ? 2 : 1; times > 0; times--) {
        s.kubernetes.put(`ControllerRevision web-${s.randomSuffix()}`, { metadata: s.ownedBy('StatefulSet web') })
        s.kubernetes.replace('Pod web-0')
      }
    },
    expectedKeys: ['(surplus:pod:default/web-N)']
  },
  'a pod restart that is repeated after a kill is only a note': {
    before: pod,
    play: (s, hasFault) => Array.from({ length: hasFault ? 2 : 1 }, () => s.operator.replace('Pod web-0')),
    expectedKeys: ['(surplus:pod:default/web-N)']
  },
  'a command that is repeated after a kill is only a note': {
    play: (s, hasFault) => Array.from({ length: hasFault ? 2 : 1 }, () => s.exec('web-0', 'reload')),
    expectedKeys: ['(also-run:exec.default/web-N:.reload)']
  },
  'a missing polling command is ignored': {
    play: (s, hasFault) => Array.from({ length: hasFault ? 0 : 2 + (s.number % 3) }, () => s.exec('web-0', 'ping')),
    expectedKeys: []
  },
  'creating children for a deleted owner is only a note': {
    plan: { kind: 'late' },
    play(s, hasFault) {
      const metadata = s.ownedBy('Widget web')
      s.user.remove('Widget web')
      if (!hasFault) return
      s.operator.put('Service web', { metadata })
      s.kubernetes.remove('Service web')
    },
    expectedKeys: ['(children-of-deleted-owner)']
  },
  'briefly applying an old spec after a stale list is only a note': {
    plan: { kind: 'old-list' },
    before: pod,
    play(s, hasFault) {
      if (!hasFault) return
      s.operator.put('Secret tls')
      s.kubernetes.replace('Pod web-0')
      s.operator.remove('Secret tls')
    },
    expectedKeys: ['(surplus:secret:default/tls)']
  },
  'children that are garbage collected and recreated after a stale list are only a note': {
    plan: { kind: 'old-list' },
    before: s => [s.operator.put('Service web'), pod(s)],
    play: (s, hasFault) =>
      hasFault && [
        s.kubernetes.remove('Service web'),
        s.operator.put('Service web'),
        s.kubernetes.replace('Pod web-0')
      ],
    expectedKeys: ['(deleted:pod:default/web-N:old-spec)', '(deleted:service:default/web:old-spec)']
  },
  'revisions that are renumbered after a stale list are only a note': {
    plan: { kind: 'old-list' },
    before: s => s.operator.put('ControllerRevision web-2'),
    play: (s, hasFault) =>
      hasFault && [s.operator.remove('ControllerRevision web-2'), s.operator.put('ControllerRevision web-4')],
    expectedKeys: ['(extra:controllerrevision:default/web-N)']
  },
  'a status change after a user deletes a Job is only a note': {
    plan: { kind: 'drift', child: { resource: 'jobs.batch', namespace: 'default', name: 'work', how: 'delete' } },
    before: s => [s.operator.put('Job work'), s.operator.put('Widget web', { status: { succeeded: 1 } })],
    play: (s, hasFault) =>
      hasFault && [s.user.remove('Job work'), s.operator.put('Widget web', { status: { succeeded: 0 } })],
    expectedKeys: ['(differs:widget:default/web:status.succeeded:lower)']
  },
  'skipping intermediate work after a watch gap is ignored': {
    ...skipping,
    before: pod,
    play(s, hasFault) {
      if (!hasFault) s.operator.put('Widget web', { metadata: { annotations: { restartedAt: s.time() } } })
      if (!hasFault) s.kubernetes.put('PersistentVolumeClaim data-2')
      s.step('back')
      if (!hasFault) s.kubernetes.replace('Pod web-0')
      if (!hasFault) s.exec('web-0', 'rebalance')
    },
    expectedKeys: []
  },
  'a difference that a run without the skipped step also has is only a note': {
    ...skipping,
    play(s, hasFault) {
      s.user.put('Widget web', { spec: { edition: 2 } })
      if (!hasFault) s.operator.put('ConfigMap second-edition')
      s.step('back')
    },
    control: s => [s.step('back'), s.user.put('Widget web', { spec: { edition: 2 } })],
    expectedKeys: ['(missing:configmap:default/second-edition)'],
    waits: true
  },
  'an extra claim caused by an external edit is ignored': {
    plan: driftPlan('edit'),
    play: (s, hasFault) => hasFault && s.kubernetes.put('PersistentVolumeClaim data-1'),
    expectedKeys: []
  },
  'the later deletion of a claim caused by an external edit is ignored': {
    plan: driftPlan('edit'),
    play: (s, hasFault) => [
      hasFault && s.kubernetes.put('PersistentVolumeClaim data-1'),
      s.step('delete'),
      hasFault && s.kubernetes.remove('PersistentVolumeClaim data-1')
    ],
    expectedKeys: []
  },
  'an extra claim caused by a stale list is only a note': {
    plan: { kind: 'old-list' },
    play: (s, hasFault) => hasFault && s.kubernetes.put('PersistentVolumeClaim data-1'),
    expectedKeys: ['(extra:persistentvolumeclaim:default/data-N)']
  },
  'a value that is fixed at creation and differs after a skipped step is only a note': {
    ...skipping,
    play: (s, hasFault) => [
      s.user.put('Widget new'),
      s.step('back'),
      s.operator.put('StatefulSet new', { spec: { seed: hasFault ? 2 : 1 } })
    ],
    control: s => [s.step('back'), s.user.put('Widget new'), s.operator.put('StatefulSet new', { spec: { seed: 2 } })],
    expectedKeys: ['(differs:statefulset:default/new:spec.seed:higher)'],
    waits: true
  },
  'a deleted child may be recreated with a new password': {
    plan: driftPlan('delete'),
    before: s => s.operator.put('Secret web', secret(s.randomSuffix() + s.randomSuffix())),
    play(s, hasFault) {
      if (hasFault) s.user.remove('Secret web')
      if (hasFault) s.operator.put('Secret web', secret(s.randomSuffix() + s.randomSuffix()))
    },
    expectedKeys: []
  },
  'not restoring a child of an unwatched kind is only a note': {
    plan: driftPlan('delete'),
    before: s => s.operator.put('ConfigMap web'),
    play: (s, hasFault) => hasFault && s.user.remove('ConfigMap web'),
    expectedKeys: ['(not-restored:configmaps)'],
    waits: true
  },
  'a deleted child that is replaced under the next number is only a note': {
    plan: driftPlan('delete', 'web-1'),
    before: s => s.operator.put('ConfigMap web-1'),
    play: (s, hasFault) => hasFault && [s.user.remove('ConfigMap web-1'), s.operator.put('ConfigMap web-2')],
    expectedKeys: ['(not-restored:configmaps)'],
    waits: true
  },
  'a child that is not restored even after a restart is only a note': {
    plan: driftPlan('delete'),
    step: { watched: ['configmaps'] },
    before: s => s.operator.put('ConfigMap web'),
    play: (s, hasFault) => hasFault && [s.user.remove('ConfigMap web'), s.restart()],
    expectedKeys: ['(not-restored:configmaps)'],
    waits: true
  },
  'an operator may exit after losing its leadership': {
    plan: { kind: 'leader' },
    play(s, hasFault) {
      s.operator.put('ConfigMap web')
      if (hasFault) s.depose()
      if (hasFault) s.facts.exits = [{ step: 'change', user: 'operator', code: 1, output: 'leader election lost' }]
    },
    expectedKeys: []
  },
  'differences that match an ignore rule are not reported': {
    ignore: ['Widget * .status.note', 'Job'],
    play: (s, hasFault) =>
      hasFault && [s.operator.put('Widget web', { status: { note: 'x' } }), s.operator.put('Job audit')],
    expectedKeys: []
  }
}

const bugCases: Record<string, OracleCase> = {
  'a status counter that stays too low is reported': {
    play: (s, hasFault) => s.operator.put('Widget web', { status: { reconciledShards: hasFault ? 1 : 2 } }),
    expectedKeys: ['differs:widget:default/web:status.reconciledShards:lower'],
    waits: true
  },
  'an edited ConfigMap excuses no lost claim': {
    plan: driftPlan('edit'),
    before: s => s.operator.put('PersistentVolumeClaim data'),
    play: (s, hasFault) => hasFault && s.operator.replace('PersistentVolumeClaim data'),
    expectedKeys: ['deleted:persistentvolumeclaim:default/data']
  },
  'an edited ConfigMap excuses no missing Job': {
    plan: driftPlan('edit'),
    play: (s, hasFault) => hasFault || s.operator.put('Job backup'),
    expectedKeys: ['missing:job:default/backup'],
    waits: true
  },
  'an edited ConfigMap excuses no new password': {
    plan: driftPlan('edit'),
    before: s => s.operator.put('Secret web', secret(s.randomSuffix() + s.randomSuffix())),
    play: (s, hasFault) => hasFault && s.operator.put('Secret web', secret(s.randomSuffix() + s.randomSuffix())),
    expectedKeys: ['renewed:secret:default/web:data.password']
  },
  'a lost lease excuses no nil pointer': {
    plan: { kind: 'leader' },
    play: (s, hasFault) =>
      hasFault && [
        s.depose(),
        s.facts.exits.push({ step: 'change', user: 'operator', output: 'panic: runtime error: nil' })
      ],
    expectedKeys: ['crash:runtime.error.nil']
  },
  'a missing object is reported': {
    play: (s, hasFault) => hasFault || s.operator.put('Secret internal'),
    expectedKeys: ['missing:secret:default/internal'],
    harm: 'missing write: create secrets default/internal',
    waits: true
  },
  'a missing custom object is reported even if its kind is named like a built-in derived kind': {
    play: (s, hasFault) => hasFault || s.operator.put('IPAddress web', { apiVersion: 'ipam.example.com/v1' }),
    expectedKeys: ['missing:ipaddress:default/web'],
    waits: true
  },
  'an object that is created twice under generated names is reported': {
    plan: { kind: 'lose' },
    play: (s, hasFault) => [createGeneratedPod(s), hasFault && createGeneratedPod(s)],
    expectedKeys: ['extra:pod:default/web-*'],
    harm: 'create pods default/web-*',
    waits: true
  },
  'a missing timestamp annotation is reported': {
    play: (s, hasFault) =>
      hasFault || s.operator.put('Widget web', { metadata: { annotations: { updatedAt: s.time() } } }),
    expectedKeys: ['differs:widget:default/web:metadata.annotations.updatedAt:absent'],
    harm: 'missing write: update widgets default/web',
    waits: true
  },
  'a masked value that is missing is reported': {
    play: (s, hasFault) => s.operator.put('Secret web', hasFault ? {} : secret(s.randomSuffix())),
    expectedKeys: ['differs:secret:default/web:data.password:absent'],
    waits: true
  },
  'a duplicated list item is reported': {
    play: (s, hasFault) =>
      s.operator.put('Deployment web', { spec: { env: Array(hasFault ? 2 : 1).fill({ name: 'A' }) } }),
    expectedKeys: ['differs:deployment:default/web:spec.env.A.2.name:unexpected'],
    harm: 'create deployments default/web',
    waits: true
  },
  'a status that is stuck in an intermediate phase is reported': {
    play: (s, hasFault) => [
      s.operator.put('Widget web', { status: { phase: 'Growing' } }),
      hasFault || s.operator.put('Widget web', { status: { phase: 'Done' } })
    ],
    expectedKeys: ['differs:widget:default/web:status.phase:wrong'],
    harm: 'update widgets default/web, made only 1 of 2 times',
    waits: true
  },
  'an outdated observedGeneration is reported': {
    play: (s, hasFault) =>
      s.operator.put('Widget web', { metadata: { generation: 2 }, status: { observedGeneration: hasFault ? 1 : 2 } }),
    expectedKeys: ['differs:widget:default/web:status.observedGeneration:wrong'],
    waits: true
  },
  'a reference to the previous owner with the same name is reported': {
    before: s => s.operator.put('ConfigMap web', { data: { owner: s.get('Widget web').metadata.uid } }),
    play(s, hasFault) {
      s.user.replace('Widget web')
      if (!hasFault) s.operator.put('ConfigMap web', { data: { owner: s.get('Widget web').metadata.uid } })
    },
    expectedKeys: ['differs:configmap:default/web:data.owner:wrong'],
    waits: true
  },
  'a password that differs from its copy is reported': {
    play(s, hasFault) {
      const password = s.randomSuffix() + s.randomSuffix()
      s.operator.put('Secret web', secret(password))
      s.operator.put('Secret url', secret(`db://${hasFault ? s.randomSuffix() + s.randomSuffix() : password}@web`))
    },
    expectedKeys: ['mismatch:secret:default/url:data.password'],
    waits: true
  },
  'a pod that is never replaced is reported': {
    before: pod,
    play: (s, hasFault) => hasFault || s.operator.replace('Pod web-0'),
    expectedKeys: ['kept:pod:default/web-N'],
    harm: 'missing write: delete pods default/web-0',
    waits: true
  },
  'a temporary Job that is never created is reported': {
    play: (s, hasFault) => hasFault || [s.operator.put('Job migrate'), s.operator.remove('Job migrate')],
    expectedKeys: ['never-made:job:default/migrate'],
    waits: true
  },
  'a temporary surplus pod is reported': {
    plan: { kind: 'late' },
    play: (s, hasFault) => [createGeneratedPod(s), hasFault && s.operator.remove(`Pod ${createGeneratedPod(s)}`)],
    expectedKeys: ['surplus:pod:default/web-*']
  },
  'deleting a needed object after a stale list is reported': {
    plan: { kind: 'old-list' },
    before: s => s.operator.put('Secret tls'),
    play: (s, hasFault) => hasFault && s.operator.replace('Secret tls'),
    expectedKeys: ['deleted:secret:default/tls:old-spec'],
    harm: 'delete secrets default/tls'
  },
  'a missing command is reported': {
    play: (s, hasFault) => hasFault || s.exec('web-0', 'enable all'),
    expectedKeys: ['not-run:exec.default/web-N:.enable.all'],
    waits: true
  },
  'a command that is missing for one of several pods is reported': {
    play(s, hasFault) {
      for (const name of [createGeneratedPod(s), createGeneratedPod(s), createGeneratedPod(s)].slice(hasFault ? 1 : 0))
        s.exec(name, 'join')
    },
    expectedKeys: ['not-run:exec.default/web-*:.join'],
    waits: true
  },
  'a status that lacks its only condition is reported': {
    play: (s, hasFault) =>
      hasFault || s.operator.put('Widget web', { status: { conditions: [condition('Ready', 'False')] } }),
    expectedKeys: ['differs:widget:default/web:status.conditions.Ready.status:absent'],
    waits: true
  },
  'repeating the command of an earlier step is reported': {
    before: s => s.exec('web-0', 'format'),
    play: (s, hasFault) => hasFault && s.exec('web-0', 'format'),
    expectedKeys: ['also-run:exec.default/web-N:.format']
  },
  'a difference is reported even if the next step removes it': {
    play(s, hasFault) {
      s.operator.put('ConfigMap web', { data: { a: hasFault ? 'old' : 'new' } })
      s.step('delete')
      s.kubernetes.remove('ConfigMap web')
    },
    expectedKeys: ['differs:configmap:default/web:data.a:wrong']
  },
  'a workload that depends on whether the operator saw a step is reported': {
    ...skipping,
    play(s, hasFault) {
      s.user.put('Widget web', { spec: { replicas: 3 } })
      s.step('back')
      s.operator.put('StatefulSet web', { spec: { replicas: hasFault ? 2 : 3 } })
    },
    control: s => [s.step('back'), s.operator.put('StatefulSet web', { spec: { replicas: 2 } })],
    expectedKeys: ['differs:statefulset:default/web:spec.replicas:lower'],
    waits: true
  },
  'not catching up on an object that was created in a missed step is reported': {
    ...skipping,
    play: (s, hasFault) => [s.user.put('Widget other'), hasFault || s.operator.put('ConfigMap other'), s.step('back')],
    control: s => s.step('back'),
    expectedKeys: ['missing:configmap:default/other'],
    waits: true
  },
  'recreating a deleted object is reported': {
    play: (s, hasFault) => [s.step('delete'), s.user.remove('Widget web'), hasFault && s.operator.put('Widget web')],
    expectedKeys: ['extra:widget:default/web'],
    harm: 'create widgets default/web',
    waits: true
  },
  'a stuck finalizer is reported': {
    play(s, hasFault) {
      s.step('delete')
      s.user.put('Widget web', { metadata: { deletionTimestamp: s.time(), finalizers: ['example.com/clean'] } })
      if (!hasFault) s.operator.remove('Widget web')
      for (let tries = hasFault ? 3 : 0; tries > 0; tries--) s.fail('delete', 'secrets', 404)
    },
    expectedKeys: ['stuck:widget:default/web'],
    harm: 'delete secrets default/web keeps failing with 404',
    waits: true
  },
  'an operator that stops reacting after a broken watch is reported': {
    plan: { kind: 'break' },
    play: (s, hasFault) => hasFault || s.operator.put('ConfigMap web'),
    expectedKeys: ['deaf'],
    waits: true
  },
  'a watch that is not reopened after a gap is reported': {
    plan: { kind: 'gap' },
    step: { unwatched: ['widgets.example.com'] },
    play: (s, hasFault) => [s.operator.put('Service web'), hasFault || s.operator.put('ConfigMap web')],
    expectedKeys: ['deaf'],
    waits: true
  },
  'a new password after restarting an idle operator is reported': {
    plan: { kind: 'restart' },
    before: s => s.operator.put('Secret web', secret(s.randomSuffix() + s.randomSuffix())),
    play: (s, hasFault) =>
      hasFault && [s.restart(), s.operator.put('Secret web', secret(s.randomSuffix() + s.randomSuffix()))],
    expectedKeys: ['renewed:secret:default/web:data.password']
  },
  'a replaced pod after restarting an idle operator is reported': {
    plan: { kind: 'restart' },
    before: pod,
    play: (s, hasFault) => hasFault && [s.restart(), s.kubernetes.replace('Pod web-0')],
    expectedKeys: ['deleted:pod:default/web-N']
  },
  'a child that only a restart restores is reported if other children are watched': {
    plan: driftPlan('delete'),
    step: { watched: ['services'] },
    before: s => [s.operator.put('Service other'), s.operator.put('ConfigMap web')],
    play: (s, hasFault) => hasFault && [s.user.remove('ConfigMap web'), s.restart(), s.operator.put('ConfigMap web')],
    expectedKeys: ['not-restored:configmaps']
  },
  'an edit that only a restart reverts is reported': {
    plan: driftPlan('edit'),
    step: { watched: ['configmaps'] },
    before: s => s.operator.put('ConfigMap web', { metadata: s.ownedBy('Widget web'), data: { a: '1' } }),
    play: (s, hasFault) =>
      hasFault && [
        s.user.put('ConfigMap web', { data: { a: '2' } }),
        s.restart(),
        s.operator.put('ConfigMap web', { data: { a: '1' } })
      ],
    expectedKeys: ['not-reverted:configmaps']
  },
  'an operator that never settles is reported': {
    step: { isAtRest: false },
    play: s => s.operator.put('ConfigMap web'),
    expectedKeys: ['restless:create.configmaps.default/web']
  },
  'a rejected step is reported': { step: { refusal: 'webhook is down' }, play() {}, expectedKeys: ['refused:change'] },
  'a crash is reported': {
    play: (s, hasFault) =>
      hasFault &&
      s.facts.exits.push({ step: 'change', user: 'operator', code: 1, output: "Traceback\n  x\nKeyError: 'spec'\n" }),
    expectedKeys: ['crash:keyerror']
  },
  'a panic that the framework recovers from is reported': {
    play: (s, hasFault) =>
      hasFault &&
      Object.assign(s.facts, { log: 'ERROR Observed a panic {"id": "7", "panic": "index out of range [3]"}\n' }),
    expectedKeys: ['crash:index.out.of.range']
  },
  'a write by a former leader is reported': {
    plan: { kind: 'leader' },
    play: (s, hasFault) => [hasFault && s.depose(), s.operator.put('ConfigMap web')],
    expectedKeys: ['two-leaders'],
    harm: 'create configmaps default/web'
  },
  'a violated invariant is reported': {
    play: (s, hasFault) =>
      hasFault && s.facts.broken.push({ step: 'change', guarantee: 'One primary', excerpt: 'two' }),
    expectedKeys: ['broken:one.primary']
  }
}

for (const [name, row] of Object.entries({ ...benignCases, ...bugCases }))
  t.test(name, async t => {
    const startScript = (step?: object) => {
      const s = new RunScript()
      s.step('start')
      s.step('create')
      s.user.put('Widget web')
      s.operator.put('ConfigMap bystander', { data: { a: 'right' } })
      row.before?.(s)
      s.step('change', step)
      return s
    }
    const buildRun = (hasFault: boolean, hasBug = false) => {
      const s = startScript(hasFault ? row.step : undefined)
      if (hasFault) s.fire()
      if (hasBug) s.operator.put('ConfigMap bystander', { data: { a: 'wrong' } })
      row.play(s, hasFault)
      return s.run(hasFault ? { kind: 'kill', step: 'change', ...row.plan } : undefined)
    }
    const reference = learnReference([buildRun(false), buildRun(false), buildRun(false)], { ignore: row.ignore })
    if (reference === undefined) return t.fail('the reference runs must agree')
    t.strictSame(findAnomalies(reference, buildRun(false)), [], 'a fourth run without the fault has no anomalies')
    const controlScript = startScript({ isUnseen: true })
    row.control?.(controlScript)
    const run = buildRun(true)
    const anomalies = findAnomalies(reference, run, row.control && controlScript.run())
    t.strictSame(
      anomalies.map(({ key, isNote }) => (isNote ? `(${key})` : key)),
      row.expectedKeys
    )
    t.equal(
      !lastStepMatchesReference(reference, run),
      row.waits === true,
      'the runner keeps waiting only if the case expects it'
    )
    if (name in benignCases) {
      const bugs = findAnomalies(reference, buildRun(true, true), row.control && controlScript.run()).filter(
        ({ isNote }) => !isNote
      )
      const ids = bugs.flatMap(({ symptoms }) => symptoms.map(({ id }) => id))
      t.ok(
        ids.includes('differs:configmap:default/bystander:data.a:wrong'),
        'a bug next to the excused difference is reported'
      )
    }
    if (row.harm !== undefined) t.equal(anomalies[0]?.symptoms[0].harm?.(), row.harm)
  })

t.test('a deletion for an old spec has another id than a repeated deletion', async t => {
  const id = 'deleted:secret:default/tls'
  for (const [step, expected] of [
    ['change', `${id}:old-spec`],
    ['again', id]
  ] as const) {
    const [faulty, ...others] = [1, 2, 3, 4].map(() => {
      const s = new RunScript()
      s.step('start')
      s.step(step)
      s.operator.put('Secret tls')
      return s
    })
    faulty.fire()
    faulty.operator.replace('Secret tls')
    const [{ symptoms }] = findAnomalies(
      learnReference(others.map(s => s.run())),
      faulty.run({ kind: 'old-list', step })
    )
    t.equal(symptoms[0].id, expected, step)
  }
})
