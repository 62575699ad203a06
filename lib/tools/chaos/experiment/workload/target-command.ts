// Finds a fault's target, such as the current primary, by running a command in a client pod.

import { firstNames, formatDuration } from '../../../../runtime/std/index.js'
import type { TracedObject } from '../../../../runtime/trace/index.js'
import { workloadClientLabel } from '../../clients/index.js'
import { describeApiError, type ExperimentApiClient, selectAll } from '../api-client.js'
import { ExperimentRunError, sleep, type Task } from '../cluster-interface.js'
import type { TargetCommand } from '../experiment.js'
import { type ResolvedTarget, targetOf } from '../selected-pods.js'
import { excerptOf, linesOf } from './command-output.js'
import { retryMs, slowTimeoutMs, type WorkloadContext } from './workload-client.js'

const podsListedMax = 3

/** Retries from each node in turn until the command names exactly one pod, because an election may be under way. */
export function* resolveTargetCommand(
  context: WorkloadContext,
  api: ExperimentApiClient,
  command: TargetCommand
): Task<ResolvedTarget> {
  const { host, workload } = context
  const deadlineMs = host.nowMs() + workload.withinMs
  for (let attempt = 0; ; yield* sleep(host, retryMs)) {
    const answer = yield* runTargetCommand(context, api, command, attempt++)
    if (typeof answer !== 'string') return answer
    const problem = `it did not print the name, IP address or DNS name of one pod within ${formatDuration(workload.withinMs)}`
    if (host.nowMs() >= deadlineMs) throw new ExperimentRunError(`${problem}: ${answer}`, command.path)
  }
}

/** Runs the command once. Returns the reason if it does not name exactly one pod. */
export function* runTargetCommand(
  { pods, workload }: WorkloadContext,
  api: ExperimentApiClient,
  { command, hits }: TargetCommand,
  attempt: number
): Task<ResolvedTarget | string> {
  const list = yield* api.list({ ...selectAll('pods'), selector: `!${workloadClientLabel}` })
  if (!list.ok) return describeApiError(list.error)
  const { stdout, stderr, failure } = yield* pods.exec(pods.nodeAt(attempt), command, slowTimeoutMs(workload))
  if (failure !== '') return failure
  const found = findNamedPods(stdout, list.value.items, workload.namespace)
  if (found.length === 1) return targetOf(found[0] as TracedObject, hits)
  const names = found.map(({ metadata }) => metadata.name)
  return names.length > 0
    ? `it named ${firstNames(names, podsListedMax)}`
    : `it printed "${excerptOf(stdout) || excerptOf(stderr)}"`
}

/** Returns the running pods that the text names. A name without a namespace prefers the pods in `namespace`. */
export function findNamedPods(text: string, pods: readonly TracedObject[], namespace: string): TracedObject[] {
  const running = pods.filter(({ status }) => status?.phase === 'Running')
  const words = new Set(
    linesOf(text)
      .join(' ')
      .match(/[\w-]+(?:\.[\w-]+)*/g)
  )
  const found = [...words].flatMap(word => {
    const matches = running.filter(pod => isNameOf(pod, word))
    const local = matches.filter(({ metadata }) => metadata.namespace === namespace)
    return local.length > 0 ? local : matches
  })
  return [...new Set(found)]
}

function isNameOf({ metadata, spec, status }: TracedObject, word: string): boolean {
  const [host, , namespace = metadata.namespace] = word.split('.')
  if (word === status.podIP || host === status.podIP?.replaceAll('.', '-') || word === metadata.name) return true
  return host === (spec.hostname ?? metadata.name) && namespace === metadata.namespace
}
