// Builds the EvictionInProgress condition of a DeviceTaintRule, with upstream's messages. The code is pure.

import type { Pod } from '../../kinds/index.js'
import type { Condition } from '../../object/index.js'

export const evictionInProgress = 'EvictionInProgress'

interface EvictionProgress {
  /** The number of published devices that the rule selects. */
  readonly published: number
  readonly allocated: number
  /** The pods that must be evicted, or that would be if the effect were NoExecute. */
  readonly pods: readonly Pod[]
  readonly evicted: number
}

const formatCount = (count: number, singular: string, plural = `${singular}s`): string =>
  `${count} ${count === 1 ? singular : plural}`

export function buildEvictionCondition(
  effect: string | undefined,
  { published, allocated, pods, evicted }: EvictionProgress
): Condition {
  const namespacesText = formatCount(
    new Set(pods.map(({ metadata }) => metadata.namespace)).size,
    'namespace',
    'different namespaces'
  )
  const condition = (reason: string, ...sentences: string[]): Condition => {
    if (evicted > 0) sentences.push(`${formatCount(evicted, 'pod')} evicted since starting the controller.`)
    return {
      type: evictionInProgress,
      status: reason === 'PodsPendingEviction' ? 'True' : 'False',
      reason,
      message: sentences.join(' ')
    }
  }
  if (effect === 'None') {
    return condition(
      'NoEffect',
      `${formatCount(published, 'published device')} selected. ${formatCount(allocated, 'allocated device')} selected.`,
      `${formatCount(pods.length, 'pod')} would be evicted in ${namespacesText} if the effect was NoExecute.`,
      'This information will not be updated again. Recreate the DeviceTaintRule to trigger an update.'
    )
  }
  if (effect !== 'NoExecute') return condition('OtherEffect', 'Eviction only happens for the NoExecute effect.')
  if (pods.length === 0) return condition(evicted > 0 ? 'Completed' : 'NotStarted')
  return condition(
    'PodsPendingEviction',
    `${formatCount(pods.length, 'pod needs', 'pods need')} to be evicted in ${namespacesText}.`
  )
}
