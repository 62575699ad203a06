// Tests the oracles. Each row gives an operator's behavior with and without a fault, and the anomalies that must be reported.

import t from 'tap'
import { alarmsOf, isExpected, learn, type Plan } from '../../lib/explore/analysis/index.js'
import { Script } from './scripted-run.js'

interface Row {
  /** The fault plan. The default is a kill. */
  readonly plan?: Partial<Plan>
  /** Scripts the "change" step, in which the fault fires, and any later steps. `hit` is true in the run with the fault. */
  play(s: Script, hit: boolean): void
  /** Scripts the rest of the "create" step, after the widget is created. */
  before?(s: Script): void
  /** The keys of the expected anomalies. The keys of notes are in parentheses. */
  readonly says: readonly string[]
  readonly harm?: string
  /** Set if the runner must keep waiting for the expected state. */
  readonly waits?: true
  readonly ignore?: string[]
  /** Additional fields of the "change" step in the run with the fault. */
  readonly step?: object
  /** Scripts a control run that omits the "change" step. */
  control?(s: Script): void
}

const secret = (text: string) => ({ data: { password: btoa(text) } })
const pod = (s: Script) => s.kubernetes.put('Pod web-0', { metadata: s.ownedBy('Widget web') })
const condition = (type: string, status: string, more = {}) => ({ type, status, ...more })
const generated = (s: Script, by = s.operator, more = {}) => {
  const name = `web-${s.word()}`
  by.put(`Pod ${name}`, { metadata: { generateName: 'web-' }, ...more })
  return name
}
const skipping = { plan: { kind: 'gap', skips: true }, step: { isUnseen: true } } as const
const drifting = (how: 'delete' | 'edit', name = 'web') =>
  ({ kind: 'drift', child: { resource: 'configmaps', namespace: 'default', name, how, path: ['data', 'a'] } }) as const

/** Differences that must not be reported as bugs. */
const innocent: Record<string, Row> = {
  'differences in UIDs, timestamps and resource versions are ignored': {
    play: s =>
      s.operator.put('ConfigMap web', { metadata: s.ownedBy('Widget web'), data: { at: `made ${s.time()}`, resourceVersion: s.number } }),
    says: []
  },
  'a Unix timestamp is ignored even if all reference runs share it': {
    play: (s, hit) =>
      s.operator.put(`ConfigMap backup-${hit ? 1800000777 : 1800000000}`, { data: { at: hit ? '1800000777' : '1800000000' } }),
    says: []
  },
  'the random name of the token volume is ignored as a list key': {
    play: s =>
      s.kubernetes.put('Pod web-0', { spec: { volumes: [{ name: `kube-api-access-${s.word()}`, projected: { defaultMode: 420 } }] } }),
    says: []
  },
  'generated names are ignored, also inside values': {
    play: s => s.operator.put('Widget web', { status: { pods: [generated(s), generated(s)] } }),
    says: []
  },
  'random names and keys that the operator generates are ignored': {
    play: s => s.operator.put(`ConfigMap web-x${s.word()}`, { data: { [`id-${s.word()}`]: 'one' } }),
    says: []
  },
  'a different controller revision hash is ignored': {
    play: (s, hit) =>
      s.kubernetes.put('Pod web-0', { metadata: { labels: { 'controller-revision-hash': hit ? 'web-5d8f7' : 'web-77c4b' } } }),
    says: []
  },
  'addresses and ports that differ between clusters are ignored': {
    play(s, hit) {
      const [hostIP, ip] = hit ? ['127.9.0.1', '127.9.2.7'] : ['127.3.0.1', '127.3.2.5']
      s.kubernetes.put('Pod web-0', { metadata: { annotations: { 'kabuki.dev/port-80': ip } }, status: { hostIP, podIPs: [{ ip }] } })
      s.operator.put('ConfigMap web', { data: { peers: `${ip}:80 on ${hostIP}` } })
      s.operator.put('Service web', { spec: { clusterIP: `${ip}0`, clusterIPs: [`${ip}0`], ports: [{ nodePort: hit ? 30001 : 30002 }] } })
    },
    says: []
  },
  'a random password is ignored, also inside a command': {
    play(s) {
      const password = `${s.word()}!${s.word()}`
      s.operator.put('Secret web', secret(password))
      s.exec('web-0', `login ${password} --session s${s.word()}`)
    },
    says: []
  },
  'the order of a list is ignored': {
    play: (s, hit) =>
      s.operator.put('Widget web', { status: { all: [{ a: 1 }, { a: 2 }][hit ? 'toReversed' : 'slice'](), n: hit ? [2, 1] : [1, 2] } }),
    says: []
  },
  'traces of a recovery in the status are ignored': {
    play(s, hit) {
      const conditions = [
        condition('Ready', 'True', { reason: hit ? 'Updated' : 'Created' }),
        ...(hit ? [condition('Degraded', 'False')] : [])
      ]
      s.operator.put('Widget web', { status: { conditions, took: hit ? '3s' : '1s', ...(hit && { lastFailed: s.time(), retries: 1 }) } })
    },
    says: []
  },
  'a missing false condition is ignored after a delayed watch': {
    plan: { kind: 'late' },
    play: (s, hit) =>
      s.operator.put('Widget web', {
        status: { conditions: [condition('Ready', 'True'), ...(hit ? [] : [condition('Rolling', 'False')])] }
      }),
    says: []
  },
  'a periodic command during a long wait is only a note': {
    step: { ms: 61_000, silenceMs: 60_000 },
    play: (s, hit) => hit && s.exec('web-0', 'health'),
    says: ['(also-run:exec.default/web-N:.health)']
  },
  'an extra pod restart from a second controller revision is only a note': {
    before: pod,
    play(s, hit) {
      s.operator.put('StatefulSet web')
      for (let times = hit ? 2 : 1; times > 0; times--) {
        s.kubernetes.put(`ControllerRevision web-${s.word()}`, { metadata: s.ownedBy('StatefulSet web') })
        s.kubernetes.replace('Pod web-0')
      }
    },
    says: ['(surplus:pod:default/web-N)']
  },
  'a pod restart that is repeated after a kill is only a note': {
    before: pod,
    play: (s, hit) => Array.from({ length: hit ? 2 : 1 }, () => s.operator.replace('Pod web-0')),
    says: ['(surplus:pod:default/web-N)']
  },
  'a command that is repeated after a kill is only a note': {
    play: (s, hit) => Array.from({ length: hit ? 2 : 1 }, () => s.exec('web-0', 'reload')),
    says: ['(also-run:exec.default/web-N:.reload)']
  },
  'a missing polling command is ignored': {
    play: (s, hit) => Array.from({ length: hit ? 0 : 2 + (s.number % 3) }, () => s.exec('web-0', 'ping')),
    says: []
  },
  'creating children for a deleted owner is only a note': {
    plan: { kind: 'late' },
    play(s, hit) {
      const metadata = s.ownedBy('Widget web')
      s.user.remove('Widget web')
      if (!hit) return
      s.operator.put('Service web', { metadata })
      s.kubernetes.remove('Service web')
    },
    says: ['(children-of-deleted-owner)']
  },
  'briefly applying an old spec after a stale list is only a note': {
    plan: { kind: 'old-list' },
    before: pod,
    play(s, hit) {
      if (!hit) return
      s.operator.put('Secret tls')
      s.kubernetes.replace('Pod web-0')
      s.operator.remove('Secret tls')
    },
    says: ['(surplus:secret:default/tls)']
  },
  'children that are garbage collected and recreated after a stale list are only a note': {
    plan: { kind: 'old-list' },
    before: s => [s.operator.put('Service web'), pod(s)],
    play: (s, hit) => hit && [s.kubernetes.remove('Service web'), s.operator.put('Service web'), s.kubernetes.replace('Pod web-0')],
    says: ['(deleted:pod:default/web-N)', '(deleted:service:default/web)']
  },
  'revisions that are renumbered after a stale list are only a note': {
    plan: { kind: 'old-list' },
    before: s => s.operator.put('ControllerRevision web-2'),
    play: (s, hit) => hit && [s.operator.remove('ControllerRevision web-2'), s.operator.put('ControllerRevision web-4')],
    says: ['(extra:controllerrevision:default/web-N)']
  },
  'a status change after a user deletes a Job is only a note': {
    plan: { kind: 'drift', child: { resource: 'jobs.batch', namespace: 'default', name: 'work', how: 'delete' } },
    before: s => [s.operator.put('Job work'), s.operator.put('Widget web', { status: { succeeded: 1 } })],
    play: (s, hit) => hit && [s.user.remove('Job work'), s.operator.put('Widget web', { status: { succeeded: 0 } })],
    says: ['(differs:widget:default/web:status.succeeded)']
  },
  'skipping intermediate work after a watch gap is ignored': {
    ...skipping,
    before: pod,
    play(s, hit) {
      if (!hit) s.operator.put('Widget web', { metadata: { annotations: { restartedAt: s.time() } } })
      if (!hit) s.kubernetes.put('PersistentVolumeClaim data-2')
      s.step('back')
      if (!hit) s.kubernetes.replace('Pod web-0')
      if (!hit) s.exec('web-0', 'rebalance')
    },
    says: []
  },
  'a difference that a run without the skipped step also has is only a note': {
    ...skipping,
    play(s, hit) {
      s.user.put('Widget web', { spec: { edition: 2 } })
      if (!hit) s.operator.put('ConfigMap second-edition')
      s.step('back')
    },
    control: s => [s.step('back'), s.user.put('Widget web', { spec: { edition: 2 } })],
    says: ['(missing:configmap:default/second-edition)'],
    waits: true
  },
  'an extra claim caused by an external edit is ignored': {
    plan: drifting('edit'),
    play: (s, hit) => hit && s.kubernetes.put('PersistentVolumeClaim data-1'),
    says: []
  },
  'the later deletion of a claim caused by an external edit is ignored': {
    plan: drifting('edit'),
    play: (s, hit) => [
      hit && s.kubernetes.put('PersistentVolumeClaim data-1'),
      s.step('delete'),
      hit && s.kubernetes.remove('PersistentVolumeClaim data-1')
    ],
    says: []
  },
  'an extra claim caused by a stale list is only a note': {
    plan: { kind: 'old-list' },
    play: (s, hit) => hit && s.kubernetes.put('PersistentVolumeClaim data-1'),
    says: ['(extra:persistentvolumeclaim:default/data-N)']
  },
  'a value that is fixed at creation and differs after a skipped step is only a note': {
    ...skipping,
    play: (s, hit) => [s.user.put('Widget new'), s.step('back'), s.operator.put('StatefulSet new', { spec: { seed: hit ? 2 : 1 } })],
    control: s => [s.step('back'), s.user.put('Widget new'), s.operator.put('StatefulSet new', { spec: { seed: 2 } })],
    says: ['(differs:statefulset:default/new:spec.seed)'],
    waits: true
  },
  'a deleted child may be recreated with a new password': {
    plan: drifting('delete'),
    before: s => s.operator.put('Secret web', secret(s.word() + s.word())),
    play(s, hit) {
      if (hit) s.user.remove('Secret web')
      if (hit) s.operator.put('Secret web', secret(s.word() + s.word()))
    },
    says: []
  },
  'not restoring a child of an unwatched kind is only a note': {
    plan: drifting('delete'),
    before: s => s.operator.put('ConfigMap web'),
    play: (s, hit) => hit && s.user.remove('ConfigMap web'),
    says: ['(not-restored)'],
    waits: true
  },
  'a child that is not restored even after a restart is only a note': {
    plan: drifting('delete'),
    step: { watched: ['configmaps'] },
    before: s => s.operator.put('ConfigMap web'),
    play: (s, hit) => hit && [s.user.remove('ConfigMap web'), s.restart()],
    says: ['(not-restored)'],
    waits: true
  },
  'an operator may exit after losing its leadership': {
    plan: { kind: 'leader' },
    play(s, hit) {
      s.operator.put('ConfigMap web')
      if (hit) s.depose()
      if (hit) s.facts.exits = [{ step: 'change', user: 'operator', code: 1, output: 'leader election lost' }]
    },
    says: []
  },
  'differences that match an ignore rule are not reported': {
    ignore: ['Widget * .status.note', 'Job'],
    play: (s, hit) => hit && [s.operator.put('Widget web', { status: { note: 'x' } }), s.operator.put('Job audit')],
    says: []
  }
}

const guilty: Record<string, Row> = {
  'a missing object is reported': {
    play: (s, hit) => hit || s.operator.put('Secret internal'),
    says: ['missing:secret:default/internal'],
    harm: 'missing write: create secrets default/internal',
    waits: true
  },
  'a missing custom object is reported even if its kind is named like a built-in derived kind': {
    play: (s, hit) => hit || s.operator.put('IPAddress web', { apiVersion: 'ipam.example.com/v1' }),
    says: ['missing:ipaddress:default/web'],
    waits: true
  },
  'an object that is created twice under generated names is reported': {
    plan: { kind: 'lose' },
    play: (s, hit) => [generated(s), hit && generated(s)],
    says: ['extra:pod:default/web-*'],
    harm: 'create pods default/web-*',
    waits: true
  },
  'a missing timestamp annotation is reported': {
    play: (s, hit) => hit || s.operator.put('Widget web', { metadata: { annotations: { updatedAt: s.time() } } }),
    says: ['differs:widget:default/web:metadata.annotations.updatedAt'],
    harm: 'missing write: update widgets default/web',
    waits: true
  },
  'a masked value that is missing is reported': {
    play: (s, hit) => s.operator.put('Secret web', hit ? {} : secret(s.word())),
    says: ['differs:secret:default/web:data.password'],
    waits: true
  },
  'a duplicated list item is reported': {
    play: (s, hit) => s.operator.put('Deployment web', { spec: { env: Array(hit ? 2 : 1).fill({ name: 'A' }) } }),
    says: ['differs:deployment:default/web:spec.env.A.2.name'],
    harm: 'create deployments default/web',
    waits: true
  },
  'a status that is stuck in an intermediate phase is reported': {
    play: (s, hit) => [
      s.operator.put('Widget web', { status: { phase: 'Growing' } }),
      hit || s.operator.put('Widget web', { status: { phase: 'Done' } })
    ],
    says: ['differs:widget:default/web:status.phase'],
    harm: 'missing write: update widgets default/web',
    waits: true
  },
  'an outdated observedGeneration is reported': {
    play: (s, hit) => s.operator.put('Widget web', { metadata: { generation: 2 }, status: { observedGeneration: hit ? 1 : 2 } }),
    says: ['differs:widget:default/web:status.observedGeneration'],
    waits: true
  },
  'a reference to the previous owner with the same name is reported': {
    before: s => s.operator.put('ConfigMap web', { data: { owner: s.get('Widget web').metadata.uid } }),
    play(s, hit) {
      s.user.replace('Widget web')
      if (!hit) s.operator.put('ConfigMap web', { data: { owner: s.get('Widget web').metadata.uid } })
    },
    says: ['differs:configmap:default/web:data.owner'],
    waits: true
  },
  'a password that differs from its copy is reported': {
    play(s, hit) {
      const password = s.word() + s.word()
      s.operator.put('Secret web', secret(password))
      s.operator.put('Secret url', secret(`db://${hit ? s.word() + s.word() : password}@web`))
    },
    says: ['mismatch:secret:default/url:data.password'],
    waits: true
  },
  'a pod that is never replaced is reported': {
    before: pod,
    play: (s, hit) => hit || s.operator.replace('Pod web-0'),
    says: ['kept:pod:default/web-N'],
    harm: 'missing write: delete pods default/web-0',
    waits: true
  },
  'a temporary Job that is never created is reported': {
    play: (s, hit) => hit || [s.operator.put('Job migrate'), s.operator.remove('Job migrate')],
    says: ['never-made:job:default/migrate'],
    waits: true
  },
  'a temporary surplus pod is reported': {
    plan: { kind: 'late' },
    play: (s, hit) => [generated(s), hit && s.operator.remove(`Pod ${generated(s)}`)],
    says: ['surplus:pod:default/web-*']
  },
  'deleting a needed object after a stale list is reported': {
    plan: { kind: 'old-list' },
    before: s => s.operator.put('Secret tls'),
    play: (s, hit) => hit && s.operator.replace('Secret tls'),
    says: ['deleted:secret:default/tls'],
    harm: 'delete secrets default/tls'
  },
  'a missing command is reported': {
    play: (s, hit) => hit || s.exec('web-0', 'enable all'),
    says: ['not-run:exec.default/web-N:.enable.all'],
    waits: true
  },
  'a command that is missing for one of several pods is reported': {
    play(s, hit) {
      for (const name of [generated(s), generated(s), generated(s)].slice(hit ? 1 : 0)) s.exec(name, 'join')
    },
    says: ['not-run:exec.default/web-*:.join'],
    waits: true
  },
  'a status that lacks its only condition is reported': {
    play: (s, hit) => hit || s.operator.put('Widget web', { status: { conditions: [condition('Ready', 'False')] } }),
    says: ['differs:widget:default/web:status.conditions.Ready.status'],
    waits: true
  },
  'repeating the command of an earlier step is reported': {
    before: s => s.exec('web-0', 'format'),
    play: (s, hit) => hit && s.exec('web-0', 'format'),
    says: ['also-run:exec.default/web-N:.format']
  },
  'a difference is reported even if the next step removes it': {
    play(s, hit) {
      s.operator.put('ConfigMap web', { data: { a: hit ? 'old' : 'new' } })
      s.step('delete')
      s.kubernetes.remove('ConfigMap web')
    },
    says: ['differs:configmap:default/web:data.a']
  },
  'a workload that depends on whether the operator saw a step is reported': {
    ...skipping,
    play(s, hit) {
      s.user.put('Widget web', { spec: { replicas: 3 } })
      s.step('back')
      s.operator.put('StatefulSet web', { spec: { replicas: hit ? 2 : 3 } })
    },
    control: s => [s.step('back'), s.operator.put('StatefulSet web', { spec: { replicas: 2 } })],
    says: ['differs:statefulset:default/web:spec.replicas'],
    waits: true
  },
  'not catching up on an object that was created in a missed step is reported': {
    ...skipping,
    play: (s, hit) => [s.user.put('Widget other'), hit || s.operator.put('ConfigMap other'), s.step('back')],
    control: s => s.step('back'),
    says: ['missing:configmap:default/other'],
    waits: true
  },
  'recreating a deleted object is reported': {
    play: (s, hit) => [s.step('delete'), s.user.remove('Widget web'), hit && s.operator.put('Widget web')],
    says: ['extra:widget:default/web'],
    harm: 'create widgets default/web',
    waits: true
  },
  'a stuck finalizer is reported': {
    play(s, hit) {
      s.step('delete')
      s.user.put('Widget web', { metadata: { deletionTimestamp: s.time(), finalizers: ['example.com/clean'] } })
      if (!hit) s.operator.remove('Widget web')
      for (let tries = hit ? 3 : 0; tries > 0; tries--) s.fail('delete', 'secrets', 404)
    },
    says: ['stuck:widget:default/web'],
    harm: 'delete secrets default/web keeps failing with 404',
    waits: true
  },
  'an operator that stops reacting after a broken watch is reported': {
    plan: { kind: 'break' },
    play: (s, hit) => hit || s.operator.put('ConfigMap web'),
    says: ['deaf'],
    waits: true
  },
  'a watch that is not reopened after a gap is reported': {
    plan: { kind: 'gap' },
    step: { unwatched: ['widgets.example.com'] },
    play: (s, hit) => [s.operator.put('Service web'), hit || s.operator.put('ConfigMap web')],
    says: ['deaf'],
    waits: true
  },
  'a new password after restarting an idle operator is reported': {
    plan: { kind: 'restart' },
    before: s => s.operator.put('Secret web', secret(s.word() + s.word())),
    play: (s, hit) => hit && [s.restart(), s.operator.put('Secret web', secret(s.word() + s.word()))],
    says: ['renewed:secret:default/web:data.password']
  },
  'a replaced pod after restarting an idle operator is reported': {
    plan: { kind: 'restart' },
    before: pod,
    play: (s, hit) => hit && [s.restart(), s.kubernetes.replace('Pod web-0')],
    says: ['deleted:pod:default/web-N']
  },
  'a child that only a restart restores is reported if other children are watched': {
    plan: drifting('delete'),
    step: { watched: ['services'] },
    before: s => [s.operator.put('Service other'), s.operator.put('ConfigMap web')],
    play: (s, hit) => hit && [s.user.remove('ConfigMap web'), s.restart(), s.operator.put('ConfigMap web')],
    says: ['not-restored']
  },
  'an edit that only a restart reverts is reported': {
    plan: drifting('edit'),
    step: { watched: ['configmaps'] },
    before: s => s.operator.put('ConfigMap web', { data: { a: '1' } }),
    play: (s, hit) =>
      hit && [s.user.put('ConfigMap web', { data: { a: '2' } }), s.restart(), s.operator.put('ConfigMap web', { data: { a: '1' } })],
    says: ['not-reverted']
  },
  'an operator that never settles is reported': {
    step: { isAtRest: false },
    play: s => s.operator.put('ConfigMap web'),
    says: ['restless:create.configmaps.default/web']
  },
  'a rejected step is reported': { step: { refusal: 'webhook is down' }, play() {}, says: ['refused:change'] },
  'a crash is reported': {
    play: (s, hit) =>
      hit && s.facts.exits.push({ step: 'change', user: 'operator', code: 1, output: "Traceback\n  x\nKeyError: 'spec'\n" }),
    says: ['crash:keyerror']
  },
  'a panic that the framework recovers from is reported': {
    play: (s, hit) => hit && Object.assign(s.facts, { log: 'ERROR Observed a panic {"id": "7", "panic": "index out of range [3]"}\n' }),
    says: ['crash:index.out.of.range']
  },
  'a write by a former leader is reported': {
    plan: { kind: 'leader' },
    play: (s, hit) => [hit && s.depose(), s.operator.put('ConfigMap web')],
    says: ['two-leaders'],
    harm: 'create configmaps default/web'
  },
  'a violated invariant is reported': {
    play: (s, hit) => hit && s.facts.broken.push({ step: 'change', guarantee: 'One primary', excerpt: 'two' }),
    says: ['broken:one.primary']
  }
}

for (const [name, row] of Object.entries({ ...innocent, ...guilty }))
  t.test(name, async t => {
    const begun = (step?: object) => {
      const s = new Script()
      s.step('start')
      s.step('create')
      s.user.put('Widget web')
      row.before?.(s)
      s.step('change', step)
      return s
    }
    const played = (hit: boolean) => {
      const s = begun(hit ? row.step : undefined)
      if (hit) s.fire()
      row.play(s, hit)
      return s.run(hit ? { kind: 'kill', step: 'change', ...row.plan } : undefined)
    }
    const { reference } = learn([played(false), played(false), played(false)], { ignore: row.ignore })
    if (reference === undefined) return t.fail('the reference runs must agree')
    t.strictSame(alarmsOf(reference, played(false)), [], 'a fourth run without the fault has no anomalies')
    const omitting = begun({ isUnseen: true })
    row.control?.(omitting)
    const run = played(true)
    const alarms = alarmsOf(reference, run, row.control && omitting.run())
    t.strictSame(
      alarms.map(({ key, isNote }) => (isNote ? `(${key})` : key)),
      row.says
    )
    t.equal(!isExpected(reference, run), row.waits === true, 'the runner keeps waiting only if the case expects it')
    if (row.harm !== undefined) t.equal(alarms[0]?.symptoms[0].harm?.(), row.harm)
  })
