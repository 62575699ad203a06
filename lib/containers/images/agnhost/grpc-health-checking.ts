// Implements agnhost's `grpc-health-checking`. It serves grpc.health.v1, and HTTP requests switch its status.

import { GoFlags } from '../go-flags.js'
import type { ProgramContext, ProgramHandlers } from '../stand-in-program-interface.js'
import { exitOnTermination, textResponse } from '../web/http-server.js'

export function grpcHealthChecking(process: ProgramContext, args: readonly string[]): ProgramHandlers {
  const flags = new GoFlags(args, 'port http-port delay-unhealthy-sec service tls-cert-file tls-private-key-file')
  if (flags.text('tls-cert-file') !== '') {
    process.err('--tls-cert-file is not supported by this stand-in')
    process.exit(1)
    return {}
  }
  const startedMs = process.nowMs
  const delaySeconds = flags.number('delay-unhealthy-sec', -1)
  let isServing: boolean | undefined
  const elapsed = (): number => (process.nowMs - startedMs) / 1000
  process.listenHttp(flags.number('http-port', 8080))
  process.listenGrpcHealth(flags.number('port', 5000))
  return {
    http({ path }) {
      if (path !== '/make-serving' && path !== '/make-not-serving') return textResponse(404, '404 page not found\n')
      isServing = path === '/make-serving'
      return textResponse(200, `${elapsed()}s`)
    },
    health(service) {
      if (service !== flags.text('service')) return undefined
      return isServing !== false && !(delaySeconds >= 0 && elapsed() >= delaySeconds)
    },
    signal: exitOnTermination(process)
  }
}
