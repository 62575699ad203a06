// Determines a container's termination message, like upstream's getTerminationMessage. The message is the content of
// the file at terminationMessagePath. If that is empty, the container failed and the policy allows it, the tail of the
// log is used instead.

import type { ContainerConfig, ContainerExit } from '../../kubernetes/kubelet/index.js'
import { decodeUtf8 } from '../../runtime/std/index.js'
import type { LogBuffer } from './log-buffer.js'

const logLinesMax = 80
const logBytesMax = 2048

export function withTerminationMessage(
  exit: ContainerExit,
  { terminationMessagePolicy }: Pick<ContainerConfig, 'terminationMessagePolicy'>,
  file: Uint8Array | undefined,
  log: LogBuffer
): ContainerExit {
  const fileText = file === undefined ? '' : decodeUtf8(file)
  const fromLog = fileText === '' && exit.exitCode !== 0 && terminationMessagePolicy === 'FallbackToLogsOnError'
  const message = fromLog ? logTail(log) : fileText
  if (message === '') return exit
  return { ...exit, message: exit.message === undefined ? message : `${exit.message}: ${message}` }
}

function logTail(log: LogBuffer): string {
  const { lines } = log.read(log.findStart({ tailLines: logLinesMax }), logLinesMax)
  const bytes = new TextEncoder().encode(lines.map(({ text, whole }) => (whole ? `${text}\n` : text)).join(''))
  // Skip a UTF-8 character that the byte limit has cut in two.
  let from = Math.max(0, bytes.length - logBytesMax)
  while (from > 0 && ((bytes[from] ?? 0) & 0xc0) === 0x80) from++
  return decodeUtf8(bytes.subarray(from))
}
