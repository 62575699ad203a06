// Shows that the pod of each Job and CronJob starts. A CronJob or a suspended Job gets a trial Job from its template,
// which exists only in the survey's cluster.

import type { Event, Pod } from '../../../../kubernetes/kinds/index.js'
import { isTransientHook, type ManifestObject } from '../../../manifests/index.js'
import { objectName, workloadName } from '../../diagnosis/index.js'
import { sleep, type Task } from '../../experiment/index.js'
import { isJob, readyWithinMs } from '../application.js'
import { explainStartFailure, isLasting, type StartContext } from '../startup.js'
import type { Ledger } from './ledger.js'
import { recordStartFailure } from './start-failures.js'

const pollMs = 500
/** A warning that waiting does not usually cure counts once it is this old. */
const lastingMs = 10_000
/** A Job's name must fit into a label. */
const nameLengthMax = 50

/** `failedHooks` names the Helm hooks that did not complete. */
export function* checkJobs(context: StartContext, failedHooks: readonly string[], ledger: Ledger): Task<void> {
  const { client, setup } = context
  const running = new Map<string, ManifestObject>()
  for (const [index, manifest] of setup.manifests.entries()) {
    const { object } = manifest
    const name = objectName(object)
    if (!isJob(object) || setup.placeholders.includes(name)) continue
    if (isTransientHook(manifest) && !failedHooks.includes(name)) ledger.exercised(name)
    else if (object.spec.suspend === true && setup.settings.runtime === 'runc')
      ledger.untested(name, `${name} is suspended, so its program was not run.`)
    else if (object.kind !== 'CronJob' && object.spec.suspend !== true) running.set(name, object)
    else {
      const trial = trialJobOf(object, index)
      const response = yield* client.apply(trial, '')
      if (response.ok) running.set(name, trial)
      else ledger.untested(name, `No Job could be created from ${name} (${response.error.message}).`)
    }
  }
  yield* awaitPods(context, running, ledger)
}

function trialJobOf({ metadata: { name = '', namespace }, spec }: ManifestObject, index: number): ManifestObject {
  const prefix = name.slice(0, nameLengthMax).replace(/\W+$/, '')
  return {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: { name: `${prefix}-trial-${index}`, ...(namespace && { namespace }) },
    spec: { template: (spec.jobTemplate?.spec ?? spec).template, backoffLimit: 0 }
  }
}

/** `running` has the Job or Pod that stands for each object. */
function* awaitPods(context: StartContext, running: Map<string, ManifestObject>, ledger: Ledger): Task<void> {
  const { host, client, setup } = context
  const startedMs = host.nowMs()
  while (running.size > 0) {
    const pods = yield* client.listAll<Pod>('pods')
    const events = yield* client.listAll<Event>('events.')
    const waitedMs = host.nowMs() - startedMs
    for (const [object, job] of running) {
      const own = pods.filter(pod => workloadName(pod) === objectName(job))
      const ownEvents = events.filter(event => isAbout(event, job))
      const detail = ownEvents.findLast(({ type }) => type === 'Warning')?.message ?? 'no container was started'
      // The pod of a hook or a finished Job may already have been deleted.
      if (own.some(hasStarted) || ownEvents.some(showsStart)) ledger.exercised(object)
      else if (waitedMs < (isLasting(detail) ? lastingMs : readyWithinMs([], setup.settings))) continue
      else {
        const failure = yield* explainStartFailure(context, { object, detail, pod: own[0] })
        recordStartFailure(ledger, failure, setup.settings)
      }
      running.delete(object)
    }
    if (running.size > 0) yield* sleep(host, pollMs)
  }
}

const hasStarted = (pod: Pod): boolean =>
  pod.spec.containers.every(({ name }) =>
    pod.status?.containerStatuses?.some(status => status.name === name && status.containerID)
  )

const showsStart = ({ reason, involvedObject: { fieldPath = '' } }: Event): boolean =>
  reason === 'Completed' || (reason === 'Started' && fieldPath.startsWith('spec.containers'))

function isAbout({ involvedObject: { name = '', namespace } }: Event, { metadata }: ManifestObject): boolean {
  if (namespace !== (metadata.namespace ?? 'default')) return false
  // A pod of an indexed Job also has its index in its name.
  return [name, name.replace(/-\w{5}$/, ''), name.replace(/-\d+-\w{5}$/, '')].includes(metadata.name ?? '')
}
