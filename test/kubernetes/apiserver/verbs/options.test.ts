// Unit tests for the options of verbs: which list and watch options can be combined, what a deletion does to an object,
// and which container a log request selects.

import t from 'tap'
import { parseTarget } from '../../../../lib/kubernetes/apiserver/request/request-info.js'
import { Catalogue } from '../../../../lib/kubernetes/apiserver/resources/catalogue.js'
import { decideDeletion } from '../../../../lib/kubernetes/apiserver/resources/deletion-rules.js'
import { containerOf } from '../../../../lib/kubernetes/apiserver/subresources/log-options.js'
import { listOptionsOf } from '../../../../lib/kubernetes/apiserver/verbs/list-options.js'
import { configMapKind, deploymentKind, namespaceKind, type Pod, podKind } from '../../../../lib/kubernetes/kinds/index.js'
import { type ContainerRun, type ContainerView, newContainerView } from '../../../../lib/kubernetes/kubelet/container-view.js'
import { logRun } from '../../../../lib/kubernetes/kubelet/index.js'
import { type ApiObject, type DeleteOptions, StatusError } from '../../../../lib/kubernetes/object/index.js'

const faultOf = (act: () => unknown): string => {
  try {
    act()
    return 'ok'
  } catch (error) {
    if (!(error instanceof StatusError)) throw error
    return `${error.code} ${error.message}`
  }
}

t.test('list and watch options are checked against every rule of ValidateListOptions', async t => {
  const forbidden = (name: string, why: string): string => `${name}: Forbidden: ${why}`
  const match = (why: string): string => forbidden('resourceVersionMatch', why)
  const unversioned = match('resourceVersionMatch is forbidden unless resourceVersion is provided')
  const continued = match('resourceVersionMatch is forbidden when continue is provided')
  const exactly = match('resourceVersionMatch "exact" is forbidden for resourceVersion "0"')
  const events = forbidden('sendInitialEvents', 'sendInitialEvents is forbidden for list')
  const noEvents = match('resourceVersionMatch is forbidden for watch unless sendInitialEvents is provided')
  const notOlder = match('sendInitialEvents requires setting resourceVersionMatch to NotOlderThan')
  const ofList = (value: string): string =>
    `resourceVersionMatch: Unsupported value: "${value}": supported values: "Exact", "NotOlderThan", ""`
  const ofWatch = (value: string): string => `resourceVersionMatch: Unsupported value: "${value}": supported values: "NotOlderThan"`
  const rows: readonly (readonly [query: string, faults: readonly string[]])[] = [
    ['', []],
    ['limit=5&resourceVersion=7', []],
    ['resourceVersion=7&resourceVersionMatch=Exact', []],
    ['resourceVersion=0&resourceVersionMatch=NotOlderThan', []],
    ['allowWatchBookmarks=true&timeoutSeconds=5', []],
    ['resourceVersionMatch=Exact', [unversioned]],
    ['resourceVersion=7&resourceVersionMatch=NotOlderThan&continue=x', [continued]],
    ['resourceVersion=7&resourceVersionMatch=exact', [ofList('exact')]],
    ['resourceVersion=0&resourceVersionMatch=Exact', [exactly]],
    ['resourceVersionMatch=Never&continue=x', [unversioned, continued, ofList('Never')]],
    ['sendInitialEvents=true', [events]],
    ['sendInitialEvents=false', [events]],
    ['sendInitialEvents=true&resourceVersionMatch=NotOlderThan&resourceVersion=0&watch=false', [events]],
    ['watch=1', []],
    ['watch=1&resourceVersion=7&allowWatchBookmarks=1', []],
    ['watch=1&sendInitialEvents=true&resourceVersionMatch=NotOlderThan', []],
    ['watch=1&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true', []],
    ['watch=1&sendInitialEvents=false&resourceVersionMatch=NotOlderThan&resourceVersion=7', []],
    ['watch=1&sendInitialEvents=true', [notOlder]],
    ['watch=1&sendInitialEvents=false', [notOlder]],
    ['watch=1&resourceVersionMatch=NotOlderThan', [noEvents]],
    ['watch=1&resourceVersionMatch=Exact&resourceVersion=7', [noEvents, ofWatch('Exact')]],
    ['watch=1&sendInitialEvents=1&resourceVersionMatch=Exact', [notOlder, ofWatch('Exact')]],
    ['watch=1&sendInitialEvents=1&resourceVersionMatch=NotOlderThan&continue=x', [continued]]
  ]
  for (const [query, faults] of rows) {
    const text = faults.length > 1 ? `[${faults.join(', ')}]` : faults[0]
    const expected = text === undefined ? 'ok' : `422 ListOptions.meta.k8s.io "" is invalid: ${text}`
    t.equal(
      faultOf(() => listOptionsOf(parseTarget('GET', `/?${query}`).query)),
      expected,
      query
    )
  }
  for (const [query, why] of [
    ['limit=x', 'parsing "x": invalid syntax'],
    ['limit=', 'parsing "": invalid syntax'],
    ['timeoutSeconds=1.5', 'parsing "1.5": invalid syntax'],
    ['limit=99999999999999999999', 'parsing "99999999999999999999": value out of range']
  ] as const) {
    t.equal(
      faultOf(() => listOptionsOf(parseTarget('GET', `/?${query}`).query)),
      `400 strconv.ParseInt: ${why}`
    )
  }
})

const nowMs = Date.UTC(2026, 0, 1)
const at = (seconds: number): string => new Date(nowMs + seconds * 1000).toISOString().replace('.000', '')
const resources = new Catalogue([configMapKind, podKind, namespaceKind, deploymentKind])

interface DeletionRow {
  readonly name: string
  readonly plural: string
  readonly object: object
  readonly options?: DeleteOptions
  /** The expected outcome, which is "remove", "keep", an error message, or fields of the object that is stored. */
  readonly becomes: string | object
}

const deletions: readonly DeletionRow[] = [
  { name: 'an object without finalizers is removed', plural: 'configmaps', object: { metadata: {} }, becomes: 'remove' },
  {
    name: 'an object with a finalizer gets a deletion timestamp',
    plural: 'deployments',
    object: { metadata: { finalizers: ['a/b'], generation: 3 } },
    becomes: { metadata: { finalizers: ['a/b'], generation: 4, deletionTimestamp: at(0), deletionGracePeriodSeconds: 0 } }
  },
  {
    name: 'a second deletion changes nothing',
    plural: 'deployments',
    object: { metadata: { finalizers: ['a/b'], generation: 4, deletionTimestamp: at(-9), deletionGracePeriodSeconds: 0 } },
    becomes: { metadata: { finalizers: ['a/b'], generation: 4, deletionTimestamp: at(-9), deletionGracePeriodSeconds: 0 } }
  },
  {
    name: 'foreground deletion replaces the orphan finalizer',
    plural: 'configmaps',
    object: { metadata: { finalizers: ['orphan', 'a/b'] } },
    options: { propagationPolicy: 'Foreground' },
    becomes: { metadata: { finalizers: ['a/b', 'foregroundDeletion'], deletionTimestamp: at(0), deletionGracePeriodSeconds: 0 } }
  },
  {
    name: 'the deprecated orphanDependents option adds the orphan finalizer',
    plural: 'configmaps',
    object: { metadata: {} },
    options: { orphanDependents: true },
    becomes: { metadata: { finalizers: ['orphan'], deletionTimestamp: at(0), deletionGracePeriodSeconds: 0 } }
  },
  {
    name: 'background deletion overrides the foregroundDeletion finalizer',
    plural: 'configmaps',
    object: { metadata: { finalizers: ['foregroundDeletion'] } },
    options: { propagationPolicy: 'Background' },
    becomes: 'remove'
  },
  {
    name: 'an existing finalizer selects the policy if the request has none',
    plural: 'configmaps',
    object: { metadata: { finalizers: ['orphan'] } },
    becomes: { metadata: { finalizers: ['orphan'], deletionTimestamp: at(0), deletionGracePeriodSeconds: 0 } }
  },
  {
    name: 'a pod uses its own termination grace period',
    plural: 'pods',
    object: { metadata: {}, spec: { nodeName: 'n', terminationGracePeriodSeconds: 30 } },
    becomes: { metadata: { deletionTimestamp: at(30), deletionGracePeriodSeconds: 30 } }
  },
  {
    name: 'an unscheduled pod has no grace period',
    plural: 'pods',
    object: { metadata: {}, spec: { terminationGracePeriodSeconds: 30 } },
    becomes: { metadata: { deletionTimestamp: at(0), deletionGracePeriodSeconds: 0 } }
  },
  {
    name: 'a second deletion cannot extend the grace period or change the policy',
    plural: 'pods',
    object: { metadata: { deletionTimestamp: at(20), deletionGracePeriodSeconds: 30 }, spec: { nodeName: 'n' } },
    options: { gracePeriodSeconds: 30, propagationPolicy: 'Foreground' },
    becomes: 'keep'
  },
  {
    name: 'a second deletion can shorten the grace period',
    plural: 'pods',
    object: { metadata: { deletionTimestamp: at(20), deletionGracePeriodSeconds: 30 }, spec: { nodeName: 'n' } },
    options: { gracePeriodSeconds: 15 },
    becomes: { metadata: { deletionTimestamp: at(5), deletionGracePeriodSeconds: 15 } }
  },
  {
    name: 'a shortened grace period does not end in the past',
    plural: 'pods',
    object: { metadata: { deletionTimestamp: at(20), deletionGracePeriodSeconds: 30 }, spec: { nodeName: 'n' } },
    options: { gracePeriodSeconds: 5 },
    becomes: { metadata: { deletionTimestamp: at(0), deletionGracePeriodSeconds: 1 } }
  },
  {
    name: 'a force-deleted pod is kept while it has a finalizer',
    plural: 'pods',
    object: { metadata: { finalizers: ['a/b'], deletionTimestamp: at(20), deletionGracePeriodSeconds: 30 }, spec: { nodeName: 'n' } },
    options: { gracePeriodSeconds: 0 },
    becomes: { metadata: { finalizers: ['a/b'], deletionTimestamp: at(0), deletionGracePeriodSeconds: 0 } }
  },
  {
    name: 'a pod is removed if its grace period is over and it has no finalizers',
    plural: 'pods',
    object: { metadata: { deletionTimestamp: at(-20), deletionGracePeriodSeconds: 0 }, spec: { nodeName: 'n' } },
    becomes: 'remove'
  },
  {
    name: 'a namespace first becomes Terminating',
    plural: 'namespaces',
    object: { metadata: {}, spec: { finalizers: ['kubernetes'] } },
    becomes: { metadata: { deletionTimestamp: at(0) }, status: { phase: 'Terminating' } }
  },
  {
    name: 'a terminating namespace with finalizers is unchanged',
    plural: 'namespaces',
    object: { metadata: { deletionTimestamp: at(0) }, spec: { finalizers: ['foregroundDeletion'] } },
    becomes: 'keep'
  },
  {
    name: 'a terminating namespace without finalizers is removed',
    plural: 'namespaces',
    object: { metadata: { deletionTimestamp: at(0) }, spec: {} },
    becomes: 'remove'
  },
  {
    name: 'a failed uid precondition is a conflict',
    plural: 'deployments',
    object: { metadata: { name: 'd', uid: 'u' } },
    options: { preconditions: { uid: 'v' } },
    becomes:
      '409 Operation cannot be fulfilled on Deployment.apps "d": the UID in the precondition (v) does not match the UID in record (u). The object might have been deleted and then recreated'
  },
  {
    name: 'a failed resourceVersion precondition is a conflict',
    plural: 'configmaps',
    object: { metadata: { name: 'c' } },
    options: { preconditions: { resourceVersion: '6' } },
    becomes:
      '409 Operation cannot be fulfilled on ConfigMap "c": the ResourceVersion in the precondition (6) does not match the ResourceVersion in record (7). The object might have been modified'
  }
]

t.test('a deletion removes, marks or keeps an object according to its finalizers and grace period', async t => {
  for (const { name, plural, object, options = {}, becomes } of deletions) {
    const resource = resources.get(plural === 'deployments' ? 'apps' : '', 'v1', plural)
    if (resource === undefined) throw new Error(plural)
    let seen: unknown = 'ok'
    const fault = faultOf(() => {
      const decision = decideDeletion(resource, options, structuredClone(object) as ApiObject, 7, nowMs)
      seen = decision.kind === 'store' ? decision.object : decision.kind
    })
    if (typeof becomes === 'string') t.equal(fault === 'ok' ? seen : fault, becomes, name)
    else t.hasStrict(seen, becomes, name)
  }
})

t.test('a log request selects the right container run, or reports why there is none', async t => {
  const run = (id: string, phase: ContainerRun['phase'] = 'exited'): ContainerRun => ({
    id,
    phase,
    attempt: 0,
    image: 'i',
    imageId: 'i',
    startedAtMs: 0
  })
  const waiting = (reason: string) => ({ waiting: { reason } })
  const pod = {
    metadata: { name: 'p' },
    spec: { containers: [] },
    status: { containerStatuses: [{ name: 'late', state: waiting('PodInitializing') }] }
  } as unknown as Pod
  const starts = 'container "c" in pod "p" is waiting to start: '
  const rows: readonly (readonly [view: Partial<ContainerView> | undefined, latest: string, previous: string])[] = [
    [undefined, `${starts}ContainerCreating`, ''],
    [{}, `${starts}ContainerCreating`, ''],
    [waiting('ErrImagePull'), `${starts}image can't be pulled`, ''],
    [waiting('ImagePullBackOff'), `${starts}trying and failing to pull image`, ''],
    [waiting('CreateContainerConfigError'), `${starts}CreateContainerConfigError`, ''],
    [{ run: run('a', 'running') }, 'a', ''],
    [{ run: run('a') }, 'a', ''],
    [{ run: run('b', 'running'), last: run('a') }, 'b', 'a'],
    [{ run: run('b'), last: run('a'), ...waiting('CrashLoopBackOff') }, 'b', 'b'],
    [{ last: run('a') }, 'a', 'a']
  ]
  const textOf = (name: string, view: ContainerView | undefined, previous: boolean): string => {
    const found = logRun(pod, name, view, previous)
    return 'id' in found ? found.id : found.fault
  }
  for (const [partial, latest, previous] of rows) {
    const view = partial && { ...newContainerView, ...partial }
    t.equal(textOf('c', view, false), latest)
    t.equal(textOf('c', view, true), previous || 'previous terminated container "c" in pod "p" not found')
  }
  t.equal(textOf('late', undefined, false), 'container "late" in pod "p" is waiting to start: PodInitializing')

  const spec = { containers: [{ name: 'a' }, { name: 'b' }], initContainers: [{ name: 'i' }], ephemeralContainers: [{ name: 'e' }] }
  const many = { metadata: { name: 'p' }, spec } as unknown as Pod
  const one = { metadata: { name: 'p' }, spec: { ...spec, containers: [{ name: 'a' }] } } as unknown as Pod
  t.strictSame(
    ['i', 'e', 'b'].map(name => containerOf(many, name)),
    ['i', 'e', 'b']
  )
  t.equal(containerOf(one, ''), 'a', 'the only regular container is the default, even if there are init containers')
  t.equal(
    faultOf(() => containerOf(many, 'x')),
    '400 container x is not valid for pod p'
  )
  t.equal(
    faultOf(() => containerOf(many, '')),
    '400 a container name must be specified for pod p, choose one of: [a b] or one of the init containers: [i]'
  )
})
