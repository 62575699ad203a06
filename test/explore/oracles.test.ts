// Tests the oracles. Each row gives an operator's behavior with and without a fault, and the alarms that it must raise.

import t from 'tap'
import { alarmsOf, isExpected, learn, type Plan } from '../../lib/explore/analysis/index.js'
import { Script } from './scripted-run.js'

interface Row {
  /** Default: a kill. */
  readonly plan?: Partial<Plan>
  /** The step `change`, in which the fault fires, and what follows it. `hit`: this is the run with the fault. */
  play(s: Script, hit: boolean): void
  /** The step `create`, after the widget was made. */
  before?(s: Script): void
  /** The keys of the alarms, those of notes in brackets. */
  readonly says: readonly string[]
  readonly harm?: string
  /** The player must go on waiting. */
  readonly waits?: true
  readonly ignore?: string[]
  /** More about the step `change` in the run with the fault. */
  readonly step?: object
  /** What a run does that leaves `change` out. */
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

/** None of these is a bug. */
const innocent: Record<string, Row> = {
  'uids, times and resource versions': {
    play: s =>
      s.operator.put('ConfigMap web', { metadata: s.ownedBy('Widget web'), data: { at: `made ${s.time()}`, resourceVersion: s.number } }),
    says: []
  },
  'a time in seconds that the references share': {
    play: (s, hit) =>
      s.operator.put(`ConfigMap backup-${hit ? 1800000777 : 1800000000}`, { data: { at: hit ? '1800000777' : '1800000000' } }),
    says: []
  },
  'the volume of the token as the key of an item': {
    play: s =>
      s.kubernetes.put('Pod web-0', { spec: { volumes: [{ name: `kube-api-access-${s.word()}`, projected: { defaultMode: 420 } }] } }),
    says: []
  },
  'generated names, also in a value': {
    play: s => s.operator.put('Widget web', { status: { pods: [generated(s), generated(s)] } }),
    says: []
  },
  'names and keys that the operator draws itself': {
    play: s => s.operator.put(`ConfigMap web-x${s.word()}`, { data: { [`id-${s.word()}`]: 'one' } }),
    says: []
  },
  'the hash of a template with a time in it': {
    play: (s, hit) =>
      s.kubernetes.put('Pod web-0', { metadata: { labels: { 'controller-revision-hash': hit ? 'web-5d8f7' : 'web-77c4b' } } }),
    says: []
  },
  'addresses and ports that only another cluster shows': {
    play(s, hit) {
      const [hostIP, ip] = hit ? ['127.9.0.1', '127.9.2.7'] : ['127.3.0.1', '127.3.2.5']
      s.kubernetes.put('Pod web-0', { metadata: { annotations: { 'kabuki.dev/port-80': ip } }, status: { hostIP, podIPs: [{ ip }] } })
      s.operator.put('ConfigMap web', { data: { peers: `${ip}:80 on ${hostIP}` } })
      s.operator.put('Service web', { spec: { clusterIP: `${ip}0`, clusterIPs: [`${ip}0`], ports: [{ nodePort: hit ? 30001 : 30002 }] } })
    },
    says: []
  },
  'a password, also in a command': {
    play(s) {
      const password = `${s.word()}!${s.word()}`
      s.operator.put('Secret web', secret(password))
      s.exec('web-0', `login ${password} --session s${s.word()}`)
    },
    says: []
  },
  'the order of a list': {
    play: (s, hit) =>
      s.operator.put('Widget web', { status: { all: [{ a: 1 }, { a: 2 }][hit ? 'toReversed' : 'slice'](), n: hit ? [2, 1] : [1, 2] } }),
    says: []
  },
  'what a recovery leaves in the status': {
    play(s, hit) {
      const conditions = [
        condition('Ready', 'True', { reason: hit ? 'Updated' : 'Created' }),
        ...(hit ? [condition('Degraded', 'False')] : [])
      ]
      s.operator.put('Widget web', { status: { conditions, took: hit ? '3s' : '1s', ...(hit && { lastFailed: s.time(), retries: 1 }) } })
    },
    says: []
  },
  'a condition that it never saw true': {
    plan: { kind: 'late' },
    play: (s, hit) =>
      s.operator.put('Widget web', {
        status: { conditions: [condition('Ready', 'True'), ...(hit ? [] : [condition('Rolling', 'False')])] }
      }),
    says: []
  },
  'a command by a timer that only a long wait meets': {
    step: { ms: 61_000, silenceMs: 60_000 },
    play: (s, hit) => hit && s.exec('web-0', 'health'),
    says: ['(also-run:exec.default/web-N:.health)']
  },
  'pods that are restarted twice, as two times fall into one second': {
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
  'a restart that is repeated after a kill': {
    before: pod,
    play: (s, hit) => Array.from({ length: hit ? 2 : 1 }, () => s.operator.replace('Pod web-0')),
    says: ['(surplus:pod:default/web-N)']
  },
  'a command that is repeated after a kill': {
    play: (s, hit) => Array.from({ length: hit ? 2 : 1 }, () => s.exec('web-0', 'reload')),
    says: ['(also-run:exec.default/web-N:.reload)']
  },
  'a command that is a poll': {
    play: (s, hit) => Array.from({ length: hit ? 0 : 2 + (s.number % 3) }, () => s.exec('web-0', 'ping')),
    says: []
  },
  'children for an owner that is gone': {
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
  'back to an old spec and forward again': {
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
  'children that an old list gives to a former owner': {
    plan: { kind: 'old-list' },
    before: s => [s.operator.put('Service web'), pod(s)],
    play: (s, hit) => hit && [s.kubernetes.remove('Service web'), s.operator.put('Service web'), s.kubernetes.replace('Pod web-0')],
    says: ['(deleted:pod:default/web-N)', '(deleted:service:default/web)']
  },
  'revisions that an old list renumbers': {
    plan: { kind: 'old-list' },
    before: s => s.operator.put('ControllerRevision web-2'),
    play: (s, hit) => hit && [s.operator.remove('ControllerRevision web-2'), s.operator.put('ControllerRevision web-4')],
    says: ['(extra:controllerrevision:default/web-N)']
  },
  'a status that counts a Job which somebody deleted': {
    plan: { kind: 'drift', child: { resource: 'jobs.batch', namespace: 'default', name: 'work', how: 'delete' } },
    before: s => [s.operator.put('Job work'), s.operator.put('Widget web', { status: { succeeded: 1 } })],
    play: (s, hit) => hit && [s.user.remove('Job work'), s.operator.put('Widget web', { status: { succeeded: 0 } })],
    says: ['(differs:widget:default/web:status.succeeded)']
  },
  'a shorter way after a gap': {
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
  'a shorter way that a run without the step takes too': {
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
  'the claim of a pod that an edit behind its back called for': {
    plan: drifting('edit'),
    play: (s, hit) => hit && s.kubernetes.put('PersistentVolumeClaim data-1'),
    says: []
  },
  'the end of such a claim in a later step': {
    plan: drifting('edit'),
    play: (s, hit) => [
      hit && s.kubernetes.put('PersistentVolumeClaim data-1'),
      s.step('delete'),
      hit && s.kubernetes.remove('PersistentVolumeClaim data-1')
    ],
    says: []
  },
  'the claim of a pod that an old list called for': {
    plan: { kind: 'old-list' },
    play: (s, hit) => hit && s.kubernetes.put('PersistentVolumeClaim data-1'),
    says: ['(extra:persistentvolumeclaim:default/data-N)']
  },
  'what is fixed at a creation that it never saw': {
    ...skipping,
    play: (s, hit) => [s.user.put('Widget new'), s.step('back'), s.operator.put('StatefulSet new', { spec: { seed: hit ? 2 : 1 } })],
    control: s => [s.step('back'), s.user.put('Widget new'), s.operator.put('StatefulSet new', { spec: { seed: 2 } })],
    says: ['(differs:statefulset:default/new:spec.seed)'],
    waits: true
  },
  'a child that is made again, with a new password': {
    plan: drifting('delete'),
    before: s => s.operator.put('Secret web', secret(s.word() + s.word())),
    play(s, hit) {
      if (hit) s.user.remove('Secret web')
      if (hit) s.operator.put('Secret web', secret(s.word() + s.word()))
    },
    says: []
  },
  'children that it never watches': {
    plan: drifting('delete'),
    before: s => s.operator.put('ConfigMap web'),
    play: (s, hit) => hit && s.user.remove('ConfigMap web'),
    says: ['(not-restored)'],
    waits: true
  },
  'a child that it has no more use for': {
    plan: drifting('delete'),
    step: { watched: ['configmaps'] },
    before: s => s.operator.put('ConfigMap web'),
    play: (s, hit) => hit && [s.user.remove('ConfigMap web'), s.restart()],
    says: ['(not-restored)'],
    waits: true
  },
  'leaving after a lost lead': {
    plan: { kind: 'leader' },
    play(s, hit) {
      s.operator.put('ConfigMap web')
      if (hit) s.depose()
      if (hit) s.facts.exits = [{ step: 'change', user: 'operator', code: 1, output: 'leader election lost' }]
    },
    says: []
  },
  'what the user ignores': {
    ignore: ['Widget * .status.note', 'Job'],
    play: (s, hit) => hit && [s.operator.put('Widget web', { status: { note: 'x' } }), s.operator.put('Job audit')],
    says: []
  }
}

const guilty: Record<string, Row> = {
  'an object is missing': {
    play: (s, hit) => hit || s.operator.put('Secret internal'),
    says: ['missing:secret:default/internal'],
    harm: 'missing write: create secrets default/internal',
    waits: true
  },
  'a custom object is missing whose kind has the name of a derived one': {
    play: (s, hit) => hit || s.operator.put('IPAddress web', { apiVersion: 'ipam.example.com/v1' }),
    says: ['missing:ipaddress:default/web'],
    waits: true
  },
  'an object is made twice, under generated names': {
    plan: { kind: 'lose' },
    play: (s, hit) => [generated(s), hit && generated(s)],
    says: ['extra:pod:default/web-*'],
    harm: 'create pods default/web-*',
    waits: true
  },
  'nothing but a timestamp is missing': {
    play: (s, hit) => hit || s.operator.put('Widget web', { metadata: { annotations: { updatedAt: s.time() } } }),
    says: ['differs:widget:default/web:metadata.annotations.updatedAt'],
    harm: 'missing write: update widgets default/web',
    waits: true
  },
  'a masked value is missing': {
    play: (s, hit) => s.operator.put('Secret web', hit ? {} : secret(s.word())),
    says: ['differs:secret:default/web:data.password'],
    waits: true
  },
  'an item is added twice': {
    play: (s, hit) => s.operator.put('Deployment web', { spec: { env: Array(hit ? 2 : 1).fill({ name: 'A' }) } }),
    says: ['differs:deployment:default/web:spec.env.A.2.name'],
    harm: 'create deployments default/web',
    waits: true
  },
  'a status stays on its way': {
    play: (s, hit) => [
      s.operator.put('Widget web', { status: { phase: 'Growing' } }),
      hit || s.operator.put('Widget web', { status: { phase: 'Done' } })
    ],
    says: ['differs:widget:default/web:status.phase'],
    harm: 'missing write: update widgets default/web',
    waits: true
  },
  'a status is behind its spec': {
    play: (s, hit) => s.operator.put('Widget web', { metadata: { generation: 2 }, status: { observedGeneration: hit ? 1 : 2 } }),
    says: ['differs:widget:default/web:status.observedGeneration'],
    waits: true
  },
  'a child points at the former owner of that name': {
    before: s => s.operator.put('ConfigMap web', { data: { owner: s.get('Widget web').metadata.uid } }),
    play(s, hit) {
      s.user.replace('Widget web')
      if (!hit) s.operator.put('ConfigMap web', { data: { owner: s.get('Widget web').metadata.uid } })
    },
    says: ['differs:configmap:default/web:data.owner'],
    waits: true
  },
  'a password is not the one in its copy': {
    play(s, hit) {
      const password = s.word() + s.word()
      s.operator.put('Secret web', secret(password))
      s.operator.put('Secret url', secret(`db://${hit ? s.word() + s.word() : password}@web`))
    },
    says: ['mismatch:secret:default/url:data.password'],
    waits: true
  },
  'a pod is never replaced': {
    before: pod,
    play: (s, hit) => hit || s.operator.replace('Pod web-0'),
    says: ['kept:pod:default/web-N'],
    harm: 'missing write: delete pods default/web-0',
    waits: true
  },
  'a job is never made': {
    play: (s, hit) => hit || [s.operator.put('Job migrate'), s.operator.remove('Job migrate')],
    says: ['never-made:job:default/migrate'],
    waits: true
  },
  'a surplus pod comes and goes': {
    plan: { kind: 'late' },
    play: (s, hit) => [generated(s), hit && s.operator.remove(`Pod ${generated(s)}`)],
    says: ['surplus:pod:default/web-*']
  },
  'on an old list it deletes what is wanted': {
    plan: { kind: 'old-list' },
    before: s => s.operator.put('Secret tls'),
    play: (s, hit) => hit && s.operator.replace('Secret tls'),
    says: ['deleted:secret:default/tls'],
    harm: 'delete secrets default/tls'
  },
  'only a command is missing': {
    play: (s, hit) => hit || s.exec('web-0', 'enable all'),
    says: ['not-run:exec.default/web-N:.enable.all'],
    waits: true
  },
  'one of several pods gets no command': {
    play(s, hit) {
      for (const name of [generated(s), generated(s), generated(s)].slice(hit ? 1 : 0)) s.exec(name, 'join')
    },
    says: ['not-run:exec.default/web-*:.join'],
    waits: true
  },
  'the only condition is missing': {
    play: (s, hit) => hit || s.operator.put('Widget web', { status: { conditions: [condition('Ready', 'False')] } }),
    says: ['differs:widget:default/web:status.conditions.Ready.status'],
    waits: true
  },
  'a command of another step is run': {
    before: s => s.exec('web-0', 'format'),
    play: (s, hit) => hit && s.exec('web-0', 'format'),
    says: ['also-run:exec.default/web-N:.format']
  },
  'damage that the next step wipes out': {
    play(s, hit) {
      s.operator.put('ConfigMap web', { data: { a: hit ? 'old' : 'new' } })
      s.step('delete')
      s.kubernetes.remove('ConfigMap web')
    },
    says: ['differs:configmap:default/web:data.a']
  },
  'what runs depends on a step that it never saw': {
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
  'it never makes up for a step that made something': {
    ...skipping,
    play: (s, hit) => [s.user.put('Widget other'), hit || s.operator.put('ConfigMap other'), s.step('back')],
    control: s => s.step('back'),
    says: ['missing:configmap:default/other'],
    waits: true
  },
  'a deleted object comes back': {
    play: (s, hit) => [s.step('delete'), s.user.remove('Widget web'), hit && s.operator.put('Widget web')],
    says: ['extra:widget:default/web'],
    harm: 'create widgets default/web',
    waits: true
  },
  'a finalizer sticks': {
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
  'it is deaf': { plan: { kind: 'break' }, play: (s, hit) => hit || s.operator.put('ConfigMap web'), says: ['deaf'], waits: true },
  'it gives a watch up after a gap': {
    plan: { kind: 'gap' },
    step: { unwatched: ['widgets.example.com'] },
    play: (s, hit) => [s.operator.put('Service web'), hit || s.operator.put('ConfigMap web')],
    says: ['deaf'],
    waits: true
  },
  'a restart at rest makes a new password': {
    plan: { kind: 'restart' },
    before: s => s.operator.put('Secret web', secret(s.word() + s.word())),
    play: (s, hit) => hit && [s.restart(), s.operator.put('Secret web', secret(s.word() + s.word()))],
    says: ['renewed:secret:default/web:data.password']
  },
  'a restart at rest replaces a pod': {
    plan: { kind: 'restart' },
    before: pod,
    play: (s, hit) => hit && [s.restart(), s.kubernetes.replace('Pod web-0')],
    says: ['deleted:pod:default/web-N']
  },
  'it watches other children, and only a restart restores this one': {
    plan: drifting('delete'),
    step: { watched: ['services'] },
    before: s => [s.operator.put('Service other'), s.operator.put('ConfigMap web')],
    play: (s, hit) => hit && [s.user.remove('ConfigMap web'), s.restart(), s.operator.put('ConfigMap web')],
    says: ['not-restored']
  },
  'only a restart reverts an edit': {
    plan: drifting('edit'),
    step: { watched: ['configmaps'] },
    before: s => s.operator.put('ConfigMap web', { data: { a: '1' } }),
    play: (s, hit) =>
      hit && [s.user.put('ConfigMap web', { data: { a: '2' } }), s.restart(), s.operator.put('ConfigMap web', { data: { a: '1' } })],
    says: ['not-reverted']
  },
  'it never comes to rest': {
    step: { isAtRest: false },
    play: s => s.operator.put('ConfigMap web'),
    says: ['restless:create.configmaps.default/web']
  },
  'the step is refused': { step: { refusal: 'webhook is down' }, play() {}, says: ['refused:change'] },
  'it crashes': {
    play: (s, hit) =>
      hit && s.facts.exits.push({ step: 'change', user: 'operator', code: 1, output: "Traceback\n  x\nKeyError: 'spec'\n" }),
    says: ['crash:keyerror']
  },
  'its framework catches a panic': {
    play: (s, hit) => hit && Object.assign(s.facts, { log: 'ERROR Observed a panic {"id": "7", "panic": "index out of range [3]"}\n' }),
    says: ['crash:index.out.of.range']
  },
  'a former leader goes on': {
    plan: { kind: 'leader' },
    play: (s, hit) => [hit && s.depose(), s.operator.put('ConfigMap web')],
    says: ['two-leaders'],
    harm: 'create configmaps default/web'
  },
  'a promise is broken': {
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
    if (reference === undefined) return t.fail('the references agree')
    t.strictSame(alarmsOf(reference, played(false)), [], 'a fourth run without the fault')
    const omitting = begun({ isUnseen: true })
    row.control?.(omitting)
    const run = played(true)
    const alarms = alarmsOf(reference, run, row.control && omitting.run())
    t.strictSame(
      alarms.map(({ key, isNote }) => (isNote ? `(${key})` : key)),
      row.says
    )
    t.equal(!isExpected(reference, run), row.waits === true, 'whether it is waited for')
    if (row.harm !== undefined) t.equal(alarms[0]?.symptoms[0].harm?.(), row.harm)
  })
