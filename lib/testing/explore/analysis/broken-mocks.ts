// Detects a mock that does not work even without faults. An operator that waits for its pods then skips work, and any
// bug in that work.

import type { ApiObject } from '../../../kubernetes/object/index.js'
import type { RecordedRun } from './recorded-run.js'

interface ContainerStatus {
  readonly name: string
  readonly image?: string
  readonly ready?: boolean
  readonly state?: { readonly running?: object }
  readonly lastState?: { readonly terminated?: { readonly exitCode: number } }
}

type StatusList = 'containerStatuses' | 'initContainerStatuses'
type Pod = ApiObject & { readonly status?: Partial<Record<StatusList, readonly ContainerStatus[]>> }

/** The last two are those of a container that the kubelet has stopped. */
const normalExitCodes = [0, 137, 143]
const lastExitCodeOf = ({ lastState }: ContainerStatus): number => lastState?.terminated?.exitCode ?? 0

/**
 * Returns the reason why an exploration with mocks cannot pass. The other containers are simulated, so they do not
 * fail. A mock may be unready by design in some pods or steps, as a standby is.
 */
export function describeBrokenMocks(runs: readonly Pick<RecordedRun, 'steps'>[]): string[] {
  // A later step may be what makes a request succeed.
  const lastSteps = runs.flatMap(({ steps }) => [
    steps.findLast(({ role }) => role === 'user'),
    steps.find(({ role }) => role === 'again')
  ])
  const failed = lastSteps.flatMap(step => step?.failedCalls ?? []).find(({ status }) => status)
  if (failed)
    return [
      `the mock at ${failed.target} always responds with ${failed.status} to a request, which can hide bugs; fix the mock`
    ]
  const pods: readonly Pod[] = runs
    .flatMap(({ steps }) => steps.flatMap(({ role, objects }) => (role === 'user' ? objects : [])))
    .filter(
      ({ apiVersion, kind, metadata }) =>
        apiVersion === 'v1' && kind === 'Pod' && metadata.deletionTimestamp === undefined
    )
  const statusesIn = (list: StatusList): ContainerStatus[] => pods.flatMap(({ status }) => status?.[list] ?? [])
  const all = [...statusesIn('initContainerStatuses'), ...statusesIn('containerStatuses')]
  const crashed = all.find(status => !normalExitCodes.includes(lastExitCodeOf(status)))
  if (crashed !== undefined)
    return [
      `the mock of ${crashed.image} exits with code ${lastExitCodeOf(crashed)} without any fault, which can hide bugs; fix the mock`
    ]
  const ready = new Set(all.filter(({ ready }) => ready).map(({ name }) => name))
  const unready = all.find(
    ({ name, state, lastState }) => (state?.running ?? lastState?.terminated) && !ready.has(name)
  )
  if (unready === undefined) return []
  return [
    `the mock of ${unready.image} never becomes ready, which can hide bugs; it must keep running, and not answer its probes with 503`
  ]
}
