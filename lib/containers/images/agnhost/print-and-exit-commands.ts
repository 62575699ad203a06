// The agnhost subcommands that print output and then exit.

import { formatTime } from '../../../kubernetes/object/index.js'
import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { durationMs, GoFlags } from '../go-flags.js'
import type { ProgramContext, ProgramHandlers } from '../stand-in-program-interface.js'

const noHandlers: ProgramHandlers = {}

export function entrypointTester(process: ProgramContext): ProgramHandlers {
  process.out(`[${process.argv.join(' ')}]`)
  process.exit(0)
  return noHandlers
}

/** Tests a connection. Upstream's tests match the prefix of the error message, such as `DNS` or `TIMEOUT`. */
export function* connect(process: ProgramContext, args: readonly string[]): Flow<ProgramHandlers> {
  const flags = new GoFlags(args, 'timeout protocol')
  const [, host, port] = /^\[?([^\]]+?)\]?:(\d+)$/.exec(flags.rest[0] ?? '') ?? []
  const timeoutMs = durationMs(flags.text('timeout', '0')) || 30_000
  const error = yield* (function* (): Flow<string | undefined> {
    const protocol = flags.text('protocol', 'tcp')
    const isUdp = protocol === 'udp'
    if (!isUdp && protocol !== 'tcp') return `UNKNOWN: this stand-in does not support protocol "${protocol}"`
    if (host === undefined || port === undefined)
      return `UNKNOWN: address ${flags.rest[0] ?? ''}: missing port in address`
    if ((yield* process.resolve(host)).length === 0) return `DNS: lookup ${host}: no such host`
    const command = ['nc', isUdp ? '-u' : '-z', '-w', String(Math.ceil(timeoutMs / 1000)), host, port]
    const result = yield* process.exec(command, timeoutMs + 1000, isUdp ? 'hostname\n' : undefined)
    // With UDP, only a response proves that a server is listening.
    if (result.ok && result.value.code === 0) return isUdp && result.value.stdout.length === 0 ? 'TIMEOUT' : undefined
    const stderr = result.ok ? new TextDecoder().decode(result.value.stderr).trim() : result.error.detail
    return /refused/.test(stderr) ? 'REFUSED' : /timed out|No route/.test(stderr) ? 'TIMEOUT' : `OTHER: ${stderr}`
  })()
  if (error !== undefined) process.err(error)
  process.exit(error === undefined ? 0 : 1)
  return noHandlers
}

function* readLines(process: ProgramContext, file: string): Flow<readonly string[]> {
  const entry = yield* process.readEntry(file)
  return entry?.kind === 'file' ? new TextDecoder().decode(entry.bytes).split('\n') : []
}

/** Creates a subcommand that prints the values of a resolv.conf keyword, separated by commas. */
const resolverList = (keyword: string) =>
  function* (process: ProgramContext): Flow<ProgramHandlers> {
    const lines = yield* readLines(process, '/etc/resolv.conf')
    const found = lines.flatMap(line =>
      line.startsWith(`${keyword} `) ? line.slice(keyword.length).trim().split(/\s+/) : []
    )
    process.out(found.join(','))
    process.exit(0)
    return noHandlers
  }

export const dnsSuffix = resolverList('search')
export const dnsServerList = resolverList('nameserver')

export function* etcHosts(process: ProgramContext): Flow<ProgramHandlers> {
  process.out((yield* readLines(process, '/etc/hosts')).join('\n').trimEnd())
  process.exit(0)
  return noHandlers
}

const methods = ['GET', 'POST', 'PUT']
const namespaces = ['kube-system', 'default', 'ns']

/** Prints the requested number of API-server-style log lines, spread evenly over the given duration. */
export function logsGenerator(process: ProgramContext, args: readonly string[]): ProgramHandlers {
  const flags = new GoFlags(args, 'log-lines-total run-duration', '', { t: 'log-lines-total', d: 'run-duration' })
  const total = flags.number('log-lines-total', 0)
  const durationOfRunMs = durationMs(flags.text('run-duration', '0')) ?? 0
  if (!(total > 0) || durationOfRunMs <= 0) {
    process.err(
      total > 0 ? `Invalid duration: ${flags.text('run-duration', '0')}` : `Invalid total number of lines: ${total}`
    )
    process.exit(255)
    return noHandlers
  }
  process.run(
    (function* (): Flow<void> {
      for (let id = 0; id < total; id++) {
        const [, month, day, time] = /^\d+-(\d+)-(\d+)T(\d+:\d+:\d+)/.exec(formatTime(process.nowMs)) ?? []
        const url = `/api/v1/namespaces/${namespaces[(id * 7) % 3]}/pods/${(id * 7919 + 1296).toString(36).slice(-4)}`
        process.err(
          `I${month}${day} ${time}.000000       1 logs_generator.go:76] ${id} ${methods[(id * 5) % 3]} ${url} ${200 + ((id * 37) % 400)}`
        )
        yield* sleep('cluster', durationOfRunMs / total)
      }
      process.exit(0)
    })()
  )
  return noHandlers
}
