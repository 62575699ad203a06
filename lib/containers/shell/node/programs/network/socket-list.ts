// Implements ss and netstat. They list the ports on which any container of the pod listens. Established connections are
// not tracked.

import type { ParsedOptions } from '../../system/getopt-parser.js'
import type { Process, Program } from '../../system/process.js'
import { bufferedProgram, type ProgramOutput, stdoutResult } from '../wrap-output-only-programs.js'

const optionSpec = 't|tcp u|udp l|listening a|all n|numeric p|processes|programs 4 6'

export const socketListPrograms: Readonly<Record<string, Program>> = {
  netstat: bufferedProgram(optionSpec, (process, options) => stdoutResult(netstat(listeningPorts(process, options)))),
  ss: bufferedProgram(`${optionSpec} H|no-header`, (process, options) => ss(listeningPorts(process, options), options))
}

interface ListeningPort {
  readonly transport: 'TCP' | 'UDP'
  readonly port: number
}

/** Returns the listening ports for the transports selected by `-t` and `-u`, or for both by default. */
function listeningPorts({ host }: Process, options: ParsedOptions): readonly ListeningPort[] {
  const [network, podIp] = [host.network, host.run.podIp]
  const ports = podIp === undefined ? [] : network.addresses.portsOf(podIp)
  const transports = [...(options.has('t') ? ['TCP'] : []), ...(options.has('u') ? ['UDP'] : [])]
  return ports.filter(({ transport }) => transports.length === 0 || transports.includes(transport))
}

const formatTable = (widths: readonly number[], rows: readonly (readonly string[])[]): string =>
  rows
    .map(
      cells =>
        `${cells
          .map((cell, i) => cell.padEnd(widths[i] ?? 0))
          .join('')
          .trimEnd()}\n`
    )
    .join('')

function netstat(ports: readonly ListeningPort[]): string {
  const head = ['Proto', 'Recv-Q', 'Send-Q', 'Local Address', 'Foreign Address', 'State']
  const rows = ports.map(({ transport, port }) => {
    return [transport.toLowerCase(), '0', '0', `0.0.0.0:${port}`, '0.0.0.0:*', transport === 'TCP' ? 'LISTEN' : '']
  })
  return `Active Internet connections (only servers)\n${formatTable([6, 7, 7, 24, 24], [head, ...rows])}`
}

/**
 * Without `-l` or `-a`, ss lists only established connections, so there are no rows. The Netid column is omitted if
 * only one transport is selected.
 */
function ss(ports: readonly ListeningPort[], options: ParsedOptions): ProgramOutput {
  const filter = parsePortFilter(options.operands.join(' '))
  if (filter === undefined)
    return { stdout: '', stderr: 'ss: only ports can be filtered here: sport = :80\n', exitCode: 1 }
  const isSingleTransport = options.has('t') !== options.has('u')
  const includesListening = options.has('l') || options.has('a')
  const head = ['Netid', 'State', 'Recv-Q', 'Send-Q', 'Local Address:Port', 'Peer Address:Port', 'Process']
  const rows = (includesListening ? ports.filter(({ port }) => filter(port)) : []).map(({ transport, port }) => {
    return [
      transport.toLowerCase(),
      transport === 'TCP' ? 'LISTEN' : 'UNCONN',
      '0',
      '0',
      `0.0.0.0:${port}`,
      '0.0.0.0:*',
      ''
    ]
  })
  const lines = options.has('H') ? rows : [head, ...rows]
  const widths = [6, 7, 7, 7, 22, 22]
  return stdoutResult(
    isSingleTransport
      ? formatTable(
          widths.slice(1),
          lines.map(cells => cells.slice(1))
        )
      : formatTable(widths, lines)
  )
}

/**
 * Parses a filter such as `sport = :80 or sport = :443`. The `dport` of a listening socket is 0. Returns undefined for
 * an unsupported filter.
 */
function parsePortFilter(text: string): ((port: number) => boolean) | undefined {
  if (text.trim() === '') return () => true
  const choices = text.replace(/[()]/g, ' ').split(/\s(?:or|\|\|?)\s/)
  const terms = choices.map(choice =>
    choice.split(/\s(?:and|&&?)\s/).map(term => /^\s*([sd])port\s*(==?|eq|!=|neq?)?\s*\S*?:?(\d+)\s*$/.exec(term))
  )
  if (terms.flat().some(term => term === null)) return undefined
  return port =>
    terms.some(all =>
      all.every(term => {
        const [, side, operator = '=', portText] = term as RegExpExecArray
        return (Number(portText) === (side === 's' ? port : 0)) !== /^[!n]/.test(operator)
      })
    )
}
