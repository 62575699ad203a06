// Implements `kabuki node remove` for a real node. It drains the node step by step until the node is removed or the
// timeout expires.

import { setTimeout as sleep } from 'node:timers/promises'
import type { DrainResult } from '../../../lib/hosts/threads/index.js'
import { formatDuration } from '../../../lib/runtime/std/index.js'
import { Progress } from '../../progress.js'
import { type CommandOptions, callCluster, printResult } from '../control-client.js'

export interface DrainOptions extends CommandOptions {
  readonly timeout: number
  readonly force?: boolean
}

const stepTimeoutMs = 120_000
const stepEveryMs = 500
const listedPodsMax = 10

export async function drain(name: string, options: DrainOptions): Promise<void> {
  const untilMs = performance.now() + options.timeout
  const progress = new Progress()
  let evicted = 0
  try {
    for (; ; await sleep(stepEveryMs)) {
      const isLast = performance.now() >= untilMs
      const step = await callCluster<DrainResult>(
        options,
        'drainNode',
        { name, force: options.force === true, isLast },
        stepTimeoutMs
      )
      evicted += step.evicted
      const [first] = step.left
      if (first === undefined) {
        progress.end()
        const done = `removed ${name}${evicted === 0 ? '' : ` and evicted ${podsText(evicted)}`}`
        return printResult(options, { name, done }, [done, ...cleanupInstructions(step)].join('\n'))
      }
      if (isLast) throw new Error(drainTimeoutMessage(name, step, options))
      progress.update(`draining ${name}: ${podsText(step.left.length)} left; ${first.pod}: ${first.why}`)
    }
  } finally {
    progress.end()
  }
}

const podsText = (count: number): string => `${count} pod${count === 1 ? '' : 's'}`

const drainTimeoutMessage = (name: string, { left }: DrainResult, { timeout }: DrainOptions): string =>
  [
    `${name} was not removed: it still has ${podsText(left.length)} after ${formatDuration(timeout)}`,
    ...left.slice(0, listedPodsMax).map(({ pod, why }) => `  ${pod}: ${why}`),
    `It is still cordoned; \`kubectl uncordon ${name}\` undoes that. Try again, or add --force to delete pods that remain after --timeout.`
  ].join('\n')

const cleanupInstructions = ({ podCidr }: DrainResult): readonly string[] => [
  'Run `kubeadm reset` on that machine. Otherwise its kubelet keeps its certificate and rejoins when it restarts.',
  'The reset does not remove the CNI configuration in /etc/cni/net.d, kube-proxy’s rules or the routes.',
  ...(podCidr === undefined ? [] : [`On the other machines: ip route delete ${podCidr}`])
]
