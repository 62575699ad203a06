// Implements ss and netstat. They list the ports on which any container of the pod listens. Established connections are not tracked.

import type { Options } from '../../system/options.js'
import type { Process, Program } from '../../system/process.js'
import { done, type Report, reporting } from '../reports.js'

const declared = 't|tcp u|udp l|listening a|all n|numeric p|processes|programs 4 6'

export const socketListPrograms: Readonly<Record<string, Program>> = {
  netstat: reporting(declared, (process, options) => done(netstat(served(process, options)))),
  ss: reporting(`${declared} H|no-header`, (process, options) => ss(served(process, options), options))
}

interface Served {
  readonly transport: 'TCP' | 'UDP'
  readonly port: number
}

/** Returns the listening ports for the transports selected by `-t` and `-u`, or for both by default. */
function served({ host }: Process, options: Options): readonly Served[] {
  const [network, podIp] = [host.network, host.run.podIp]
  const ports = podIp === undefined ? [] : network.addresses.portsOf(podIp)
  const asked = [...(options.has('t') ? ['TCP'] : []), ...(options.has('u') ? ['UDP'] : [])]
  return ports.filter(({ transport }) => asked.length === 0 || asked.includes(transport))
}

const table = (widths: readonly number[], rows: readonly (readonly string[])[]): string =>
  rows
    .map(
      cells =>
        `${cells
          .map((cell, i) => cell.padEnd(widths[i] ?? 0))
          .join('')
          .trimEnd()}\n`
    )
    .join('')

function netstat(ports: readonly Served[]): string {
  const head = ['Proto', 'Recv-Q', 'Send-Q', 'Local Address', 'Foreign Address', 'State']
  const rows = ports.map(({ transport, port }) => {
    return [transport.toLowerCase(), '0', '0', `0.0.0.0:${port}`, '0.0.0.0:*', transport === 'TCP' ? 'LISTEN' : '']
  })
  return `Active Internet connections (only servers)\n${table([6, 7, 7, 24, 24], [head, ...rows])}`
}

/**
 * Without `-l` or `-a`, ss lists only established connections, so there are no rows. The Netid column is omitted if
 * only one transport is selected.
 */
function ss(ports: readonly Served[], options: Options): Report {
  const filter = filterOf(options.operands.join(' '))
  if (filter === undefined) return { stdout: '', stderr: 'ss: only ports can be filtered here: sport = :80\n', exitCode: 1 }
  const isOfOne = options.has('t') !== options.has('u')
  const isAsked = options.has('l') || options.has('a')
  const head = ['Netid', 'State', 'Recv-Q', 'Send-Q', 'Local Address:Port', 'Peer Address:Port', 'Process']
  const rows = (isAsked ? ports.filter(({ port }) => filter(port)) : []).map(({ transport, port }) => {
    return [transport.toLowerCase(), transport === 'TCP' ? 'LISTEN' : 'UNCONN', '0', '0', `0.0.0.0:${port}`, '0.0.0.0:*', '']
  })
  const shown = options.has('H') ? rows : [head, ...rows]
  const widths = [6, 7, 7, 7, 22, 22]
  return done(
    isOfOne
      ? table(
          widths.slice(1),
          shown.map(cells => cells.slice(1))
        )
      : table(widths, shown)
  )
}

/**
 * Parses a filter such as `sport = :80 or sport = :443`. The `dport` of a listening socket is 0. Returns undefined for
 * an unsupported filter.
 */
function filterOf(text: string): ((port: number) => boolean) | undefined {
  if (text.trim() === '') return () => true
  const choices = text.replace(/[()]/g, ' ').split(/\s(?:or|\|\|?)\s/)
  const terms = choices.map(choice =>
    choice.split(/\s(?:and|&&?)\s/).map(term => /^\s*([sd])port\s*(==?|eq|!=|neq?)?\s*\S*?:?(\d+)\s*$/.exec(term))
  )
  if (terms.flat().some(term => term === null)) return undefined
  return port =>
    terms.some(all =>
      all.every(term => {
        const [, side, operator = '=', wanted] = term as RegExpExecArray
        return (Number(wanted) === (side === 's' ? port : 0)) !== /^[!n]/.test(operator)
      })
    )
}
