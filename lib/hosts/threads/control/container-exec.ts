// Has a kubelet run a command in a container. Unlike `kubectl exec`, this works while the API is down or the node is
// partitioned.

import type { KubeletProtocol } from '../../../../actors/catalog.js'
import type { Ref } from '../../../runtime/actor/index.js'
import { decodeUtf8 } from '../../../runtime/std/index.js'
import type { ContainerCommand, ContainerCommandResult } from '../../../tools/chaos/experiment/index.js'
import type { ClusterWithFaults } from '../faults/fault-injector-driver.js'

/** The time that a kubelet gets to report that a command timed out. */
const replyMs = 1_000
/** Every container runtime truncates a command's output at this size. */
const outputBytesMax = 1 << 20

export async function execInContainer(
  { runtime }: ClusterWithFaults,
  { node, ...command }: ContainerCommand
): Promise<ContainerCommandResult> {
  const outcome = await runtime.call(
    `${node}/kubelet` as Ref<KubeletProtocol>,
    command.timeoutMs + replyMs,
    'exec',
    command
  )
  if (!outcome.ok) return { error: outcome.error.detail || outcome.error.code }
  const { code, stdout, stderr, timedOut } = outcome.value
  return {
    code,
    stdout: decodeUtf8(stdout),
    stderr: decodeUtf8(stderr),
    timedOut,
    isTruncated: stdout.length >= outputBytesMax
  }
}
