// Status: how a call of the local-grpc port ended, as Go's client says it.

import type { IncomingHttpHeaders } from 'node:http2'
import { type Refusal, refuse } from '../../../runtime/actor/index.js'
import { grpcCodes } from '../../grpc/index.js'

/** Why a call ended; undefined: all is well. */
export function refusalOf(status: IncomingHttpHeaders): Refusal | undefined {
  const code = status['grpc-status']
  if (code === undefined) return failed('unavailable', 'error reading from server: EOF')
  return code === '0' ? undefined : failed(nameOf(Number(code)), textOf(String(status['grpc-message'] ?? '')))
}

const nameOf = (code: number): string => Object.entries(grpcCodes).find(([, number]) => number === code)?.[0] ?? `code(${code})`

function textOf(message: string): string {
  try {
    return decodeURIComponent(message)
  } catch {
    return message
  }
}

export const failed = (code: string, why: string): Refusal =>
  refuse('rpc', `rpc error: code = ${code.charAt(0).toUpperCase()}${code.slice(1)} desc = ${why}`)
