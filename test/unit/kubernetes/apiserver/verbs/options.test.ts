// Unit tests for the options of verbs: which list and watch options can be combined, what a deletion does to an object,
// and which container a log request selects.

import t from 'tap'
import { parseTarget } from '../../../../../lib/kubernetes/apiserver/request/request-info.js'
import { Catalogue } from '../../../../../lib/kubernetes/apiserver/resources/catalogue.js'
import { decideDeletion } from '../../../../../lib/kubernetes/apiserver/resources/deletion-rules.js'
import { resolveContainerName } from '../../../../../lib/kubernetes/apiserver/subresources/log-options.js'
import { parseListOptions } from '../../../../../lib/kubernetes/apiserver/verbs/list-options.js'
import {
  configMapKind,
  deploymentKind,
  namespaceKind,
  type Pod,
  podKind
} from '../../../../../lib/kubernetes/kinds/index.js'
import {
  type ContainerRun,
  type ContainerView,
  newContainerView
} from '../../../../../lib/kubernetes/kubelet/container-state-snapshot.js'
import { findLogSource } from '../../../../../lib/kubernetes/kubelet/index.js'
import { type ApiObject, type DeleteOptions, StatusError } from '../../../../../lib/kubernetes/object/index.js'

const errorOf = (action: () => unknown): string => {
  try {
    action()
    return 'ok'
  } catch (error) {
    if (!(error instanceof StatusError)) throw error
    return `${error.code} ${error.message}`
  }
}

t.test('list and watch options are checked against every rule of ValidateListOptions', async t => {
  const forbidden = (name: string, detail: string): string => `${name}: Forbidden: ${detail}`
  const matchForbidden = (detail: string): string => forbidden('resourceVersionMatch', detail)
  const needsVersionError = matchForbidden('resourceVersionMatch is forbidden unless resourceVersion is provided')
  const continueError = matchForbidden('resourceVersionMatch is forbidden when continue is provided')
  const exactZeroError = matchForbidden('resourceVersionMatch "exact" is forbidden for resourceVersion "0"')
  const initialEventsError = forbidden('sendInitialEvents', 'sendInitialEvents is forbidden for list')
  const needsInitialEventsError = matchForbidden(
    'resourceVersionMatch is forbidden for watch unless sendInitialEvents is provided'
  )
  const needsNotOlderError = matchForbidden('sendInitialEvents requires setting resourceVersionMatch to NotOlderThan')
  const unsupportedForList = (value: string): string =>
    `resourceVersionMatch: Unsupported value: "${value}": supported values: "Exact", "NotOlderThan", ""`
  const unsupportedForWatch = (value: string): string =>
    `resourceVersionMatch: Unsupported value: "${value}": supported values: "NotOlderThan"`
  const rows: readonly (readonly [query: string, faults: readonly string[]])[] = [
    ['', []],
    ['limit=5&resourceVersion=7', []],
    ['resourceVersion=7&resourceVersionMatch=Exact', []],
    ['resourceVersion=0&resourceVersionMatch=NotOlderThan', []],
    ['allowWatchBookmarks=true&timeoutSeconds=5', []],
    ['resourceVersionMatch=Exact', [needsVersionError]],
    ['resourceVersion=7&resourceVersionMatch=NotOlderThan&continue=x', [continueError]],
    ['resourceVersion=7&resourceVersionMatch=exact', [unsupportedForList('exact')]],
    ['resourceVersion=0&resourceVersionMatch=Exact', [exactZeroError]],
    ['resourceVersionMatch=Never&continue=x', [needsVersionError, continueError, unsupportedForList('Never')]],
    ['sendInitialEvents=true', [initialEventsError]],
    ['sendInitialEvents=false', [initialEventsError]],
    ['sendInitialEvents=true&resourceVersionMatch=NotOlderThan&resourceVersion=0&watch=false', [initialEventsError]],
    ['watch=1', []],
    ['watch=1&resourceVersion=7&allowWatchBookmarks=1', []],
    ['watch=1&sendInitialEvents=true&resourceVersionMatch=NotOlderThan', []],
    ['watch=1&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true', []],
    ['watch=1&sendInitialEvents=false&resourceVersionMatch=NotOlderThan&resourceVersion=7', []],
    ['watch=1&sendInitialEvents=true', [needsNotOlderError]],
    ['watch=1&sendInitialEvents=false', [needsNotOlderError]],
    ['watch=1&resourceVersionMatch=NotOlderThan', [needsInitialEventsError]],
    ['watch=1&resourceVersionMatch=Exact&resourceVersion=7', [needsInitialEventsError, unsupportedForWatch('Exact')]],
    ['watch=1&sendInitialEvents=1&resourceVersionMatch=Exact', [needsNotOlderError, unsupportedForWatch('Exact')]],
    ['watch=1&sendInitialEvents=1&resourceVersionMatch=NotOlderThan&continue=x', [continueError]]
  ]
  for (const [query, errors] of rows) {
    const text = errors.length > 1 ? `[${errors.join(', ')}]` : errors[0]
    const expected = text === undefined ? 'ok' : `422 ListOptions.meta.k8s.io "" is invalid: ${text}`
    t.equal(
      errorOf(() => parseListOptions(parseTarget('GET', `/?${query}`).query)),
      expected,
      query
    )
  }
  for (const [query, detail] of [
    ['limit=x', 'parsing "x": invalid syntax'],
    ['limit=', 'parsing "": invalid syntax'],
    ['timeoutSeconds=1.5', 'parsing "1.5": invalid syntax'],
    ['limit=99999999999999999999', 'parsing "99999999999999999999": value out of range']
  ] as const) {
    t.equal(
      errorOf(() => parseListOptions(parseTarget('GET', `/?${query}`).query)),
      `400 strconv.ParseInt: ${detail}`
    )
  }
})

const nowMs = Date.UTC(2026, 0, 1)
const timestampAt = (seconds: number): string => new Date(nowMs + seconds * 1000).toISOString().replace('.000', '')
const resources = new Catalogue([configMapKind, podKind, namespaceKind, deploymentKind])

interface DeletionCase {
  readonly name: string
  readonly plural: string
  readonly object: object
  readonly options?: DeleteOptions
  /** The expected outcome, which is "remove", "keep", an error message, or fields of the object that is stored. */
  readonly expected: string | object
}

const deletions: readonly DeletionCase[] = [
  {
    name: 'an object without finalizers is removed',
    plural: 'configmaps',
    object: { metadata: {} },
    expected: 'remove'
  },
  {
    name: 'an object with a finalizer gets a deletion timestamp',
    plural: 'deployments',
    object: { metadata: { finalizers: ['a/b'], generation: 3 } },
    expected: {
      metadata: { finalizers: ['a/b'], generation: 4, deletionTimestamp: timestampAt(0), deletionGracePeriodSeconds: 0 }
    }
  },
  {
    name: 'a second deletion changes nothing',
    plural: 'deployments',
    object: {
      metadata: {
        finalizers: ['a/b'],
        generation: 4,
        deletionTimestamp: timestampAt(-9),
        deletionGracePeriodSeconds: 0
      }
    },
    expected: {
      metadata: {
        finalizers: ['a/b'],
        generation: 4,
        deletionTimestamp: timestampAt(-9),
        deletionGracePeriodSeconds: 0
      }
    }
  },
  {
    name: 'foreground deletion replaces the orphan finalizer',
    plural: 'configmaps',
    object: { metadata: { finalizers: ['orphan', 'a/b'] } },
    options: { propagationPolicy: 'Foreground' },
    expected: {
      metadata: {
        finalizers: ['a/b', 'foregroundDeletion'],
        deletionTimestamp: timestampAt(0),
        deletionGracePeriodSeconds: 0
      }
    }
  },
  {
    name: 'the deprecated orphanDependents option adds the orphan finalizer',
    plural: 'configmaps',
    object: { metadata: {} },
    options: { orphanDependents: true },
    expected: { metadata: { finalizers: ['orphan'], deletionTimestamp: timestampAt(0), deletionGracePeriodSeconds: 0 } }
  },
  {
    name: 'background deletion overrides the foregroundDeletion finalizer',
    plural: 'configmaps',
    object: { metadata: { finalizers: ['foregroundDeletion'] } },
    options: { propagationPolicy: 'Background' },
    expected: 'remove'
  },
  {
    name: 'an existing finalizer selects the policy if the request has none',
    plural: 'configmaps',
    object: { metadata: { finalizers: ['orphan'] } },
    expected: { metadata: { finalizers: ['orphan'], deletionTimestamp: timestampAt(0), deletionGracePeriodSeconds: 0 } }
  },
  {
    name: 'a pod uses its own termination grace period',
    plural: 'pods',
    object: { metadata: {}, spec: { nodeName: 'n', terminationGracePeriodSeconds: 30 } },
    expected: { metadata: { deletionTimestamp: timestampAt(30), deletionGracePeriodSeconds: 30 } }
  },
  {
    name: 'an unscheduled pod has no grace period',
    plural: 'pods',
    object: { metadata: {}, spec: { terminationGracePeriodSeconds: 30 } },
    expected: { metadata: { deletionTimestamp: timestampAt(0), deletionGracePeriodSeconds: 0 } }
  },
  {
    name: 'a second deletion cannot extend the grace period or change the policy',
    plural: 'pods',
    object: {
      metadata: { deletionTimestamp: timestampAt(20), deletionGracePeriodSeconds: 30 },
      spec: { nodeName: 'n' }
    },
    options: { gracePeriodSeconds: 30, propagationPolicy: 'Foreground' },
    expected: 'keep'
  },
  {
    name: 'a second deletion can shorten the grace period',
    plural: 'pods',
    object: {
      metadata: { deletionTimestamp: timestampAt(20), deletionGracePeriodSeconds: 30 },
      spec: { nodeName: 'n' }
    },
    options: { gracePeriodSeconds: 15 },
    expected: { metadata: { deletionTimestamp: timestampAt(5), deletionGracePeriodSeconds: 15 } }
  },
  {
    name: 'a shortened grace period does not end in the past',
    plural: 'pods',
    object: {
      metadata: { deletionTimestamp: timestampAt(20), deletionGracePeriodSeconds: 30 },
      spec: { nodeName: 'n' }
    },
    options: { gracePeriodSeconds: 5 },
    expected: { metadata: { deletionTimestamp: timestampAt(0), deletionGracePeriodSeconds: 1 } }
  },
  {
    name: 'a force-deleted pod is kept while it has a finalizer',
    plural: 'pods',
    object: {
      metadata: { finalizers: ['a/b'], deletionTimestamp: timestampAt(20), deletionGracePeriodSeconds: 30 },
      spec: { nodeName: 'n' }
    },
    options: { gracePeriodSeconds: 0 },
    expected: { metadata: { finalizers: ['a/b'], deletionTimestamp: timestampAt(0), deletionGracePeriodSeconds: 0 } }
  },
  {
    name: 'a pod is removed if its grace period is over and it has no finalizers',
    plural: 'pods',
    object: {
      metadata: { deletionTimestamp: timestampAt(-20), deletionGracePeriodSeconds: 0 },
      spec: { nodeName: 'n' }
    },
    expected: 'remove'
  },
  {
    name: 'a namespace first becomes Terminating',
    plural: 'namespaces',
    object: { metadata: {}, spec: { finalizers: ['kubernetes'] } },
    expected: { metadata: { deletionTimestamp: timestampAt(0) }, status: { phase: 'Terminating' } }
  },
  {
    name: 'a terminating namespace with finalizers is unchanged',
    plural: 'namespaces',
    object: { metadata: { deletionTimestamp: timestampAt(0) }, spec: { finalizers: ['foregroundDeletion'] } },
    expected: 'keep'
  },
  {
    name: 'a terminating namespace without finalizers is removed',
    plural: 'namespaces',
    object: { metadata: { deletionTimestamp: timestampAt(0) }, spec: {} },
    expected: 'remove'
  },
  {
    name: 'a failed uid precondition is a conflict',
    plural: 'deployments',
    object: { metadata: { name: 'd', uid: 'u' } },
    options: { preconditions: { uid: 'v' } },
    expected:
      '409 Operation cannot be fulfilled on Deployment.apps "d": the UID in the precondition (v) does not match the UID in record (u). The object might have been deleted and then recreated'
  },
  {
    name: 'a failed resourceVersion precondition is a conflict',
    plural: 'configmaps',
    object: { metadata: { name: 'c' } },
    options: { preconditions: { resourceVersion: '6' } },
    expected:
      '409 Operation cannot be fulfilled on ConfigMap "c": the ResourceVersion in the precondition (6) does not match the ResourceVersion in record (7). The object might have been modified'
  }
]

t.test('a deletion removes, marks or keeps an object according to its finalizers and grace period', async t => {
  for (const { name, plural, object, options = {}, expected } of deletions) {
    const resource = resources.get(plural === 'deployments' ? 'apps' : '', 'v1', plural)
    if (resource === undefined) throw new Error(plural)
    let actual: unknown = 'ok'
    const error = errorOf(() => {
      const decision = decideDeletion(resource, options, structuredClone(object) as ApiObject, 7, nowMs)
      actual = decision.kind === 'store' ? decision.object : decision.kind
    })
    if (typeof expected === 'string') t.equal(error === 'ok' ? actual : error, expected, name)
    else t.hasStrict(actual, expected, name)
  }
})

t.test('a log request selects the current or previous container instance, or reports why there is none', async t => {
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
  const waitingPrefix = 'container "c" in pod "p" is waiting to start: '
  const rows: readonly (readonly [view: Partial<ContainerView> | undefined, latest: string, previous: string])[] = [
    [undefined, `${waitingPrefix}ContainerCreating`, ''],
    [{}, `${waitingPrefix}ContainerCreating`, ''],
    [waiting('ErrImagePull'), `${waitingPrefix}image can't be pulled`, ''],
    [waiting('ImagePullBackOff'), `${waitingPrefix}trying and failing to pull image`, ''],
    [waiting('CreateContainerConfigError'), `${waitingPrefix}CreateContainerConfigError`, ''],
    [{ run: run('a', 'running') }, 'a', ''],
    [{ run: run('a') }, 'a', ''],
    [{ run: run('b', 'running'), previousRun: run('a') }, 'b', 'a'],
    [{ run: run('b'), previousRun: run('a'), ...waiting('CrashLoopBackOff') }, 'b', 'b'],
    [{ previousRun: run('a') }, 'a', 'a']
  ]
  const textOf = (name: string, view: ContainerView | undefined, previous: boolean): string => {
    const result = findLogSource(pod, name, view, previous)
    return 'id' in result ? result.id : result.error
  }
  for (const [partial, latest, previous] of rows) {
    const view = partial && { ...newContainerView, ...partial }
    t.equal(textOf('c', view, false), latest)
    t.equal(textOf('c', view, true), previous || 'previous terminated container "c" in pod "p" not found')
  }
  t.equal(textOf('late', undefined, false), 'container "late" in pod "p" is waiting to start: PodInitializing')

  const spec = {
    containers: [{ name: 'a' }, { name: 'b' }],
    initContainers: [{ name: 'i' }],
    ephemeralContainers: [{ name: 'e' }]
  }
  const multiContainerPod = { metadata: { name: 'p' }, spec } as unknown as Pod
  const singleContainerPod = {
    metadata: { name: 'p' },
    spec: { ...spec, containers: [{ name: 'a' }] }
  } as unknown as Pod
  t.strictSame(
    ['i', 'e', 'b'].map(name => resolveContainerName(multiContainerPod, name)),
    ['i', 'e', 'b']
  )
  t.equal(
    resolveContainerName(singleContainerPod, ''),
    'a',
    'the only regular container is the default, even if there are init containers'
  )
  t.equal(
    errorOf(() => resolveContainerName(multiContainerPod, 'x')),
    '400 container x is not valid for pod p'
  )
  t.equal(
    errorOf(() => resolveContainerName(multiContainerPod, '')),
    '400 a container name must be specified for pod p, choose one of: [a b] or one of the init containers: [i]'
  )
})
