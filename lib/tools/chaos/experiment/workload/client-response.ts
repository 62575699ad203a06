// Says what the response of a client process means, for a program and for a shell command alike.

import { formatDuration } from '../../../../runtime/std/index.js'
import { type ClientResponse, outputBytesMax } from '../../clients/index.js'
import { type CommandOutput, excerptOf, lastLineOf } from './command-output.js'
import type { Operation } from './history.js'

export type Completion = CommandOutput & Pick<Operation, 'outcome' | 'clientError'>

const acknowledged: Completion = { outcome: 'ok', failure: '', stdout: '', stderr: '' }

export function completionOf(response: ClientResponse, node: string, timeoutMs: number): Completion {
  if (response.kind === 'json') {
    const { type: outcome, error } = response
    return outcome === 'ok'
      ? acknowledged
      : { ...acknowledged, outcome, failure: excerptOf(error) || `the client reported "${outcome}"` }
  }
  const { stdout, stderr } = 'stdout' in response ? response : acknowledged
  const withReason = (text: string): string => [text, excerptOf(stderr) || excerptOf(stdout) || []].flat().join(': ')
  const unanswered = (failure: string): Completion => ({
    stdout,
    stderr,
    outcome: 'info',
    clientError: 'no-response',
    failure
  })
  switch (response.kind) {
    case 'command': {
      const { code } = response
      return {
        stdout,
        stderr,
        code,
        outcome: code === 0 ? 'ok' : 'info',
        failure: code === 0 ? '' : withReason(`it exited with ${code}`)
      }
    }
    case 'exit':
      return { ...unanswered(withReason(`the client exited with ${response.code}`)), code: response.code }
    case 'timeout':
      return unanswered(`it reached its \`timeout\` of ${formatDuration(timeoutMs)}`)
    case 'overflow':
      return unanswered(`its output exceeds ${outputBytesMax >> 20} MiB: print only the values`)
    case 'unavailable':
      return unanswered(`the client on ${node} is unavailable: ${lastLineOf(response.reason)}`)
    case 'invalid':
      return {
        ...unanswered(`the client printed \`${excerptOf(response.line)}\`, which ${response.reason}`),
        clientError: 'invalid-response'
      }
  }
}
