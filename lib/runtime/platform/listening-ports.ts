// Finds the TCP ports that a program listens on.

import { readdirSync, readFileSync, readlinkSync } from 'node:fs'
import { hasLinuxKernel, isWindows } from './operating-system.js'
import { windowsTool } from './program-lookup.js'

/** The default start of Linux's ephemeral port range. Those of macOS and Windows start higher. */
export const ephemeralPortFirst = 32_768
const tcpListenState = '0A'
const toolTimeoutMs = 5_000
const outputBytesMax = 16 << 20

/**
 * Includes the ports of the process's descendants, except on Windows. The list is empty if the system's tool does not
 * work.
 */
export function listeningPortsOf(pid: number): readonly number[] {
  return [...new Set(findPorts(pid))].sort((a, b) => a - b)
}

function findPorts(pid: number): readonly number[] {
  if (hasLinuxKernel) return readProcPorts(pid)
  if (isWindows) return parseNetstat(outputOf(windowsTool('netstat.exe'), ['-ano']), pid)
  return parseLsof(outputOf('lsof', ['-nPw', '-a', '-g', String(pid), '-iTCP', '-sTCP:LISTEN', '-Fn']))
}

/** Reads lines such as `n127.0.0.1:8080`. */
export const parseLsof = (output: string): number[] =>
  [...output.matchAll(/^n.*:(\d+)$/gm)].map(([, port]) => Number(port))

/** Windows translates the word LISTENING, so a listener is recognized by its remote port 0. */
export const parseNetstat = (output: string, pid: number): number[] =>
  [...output.matchAll(/^ *TCP +\S+:(\d+) +\S+:0 .* (\d+)\s*$/gm)].flatMap(([, port, owner]) =>
    Number(owner) === pid ? Number(port) : []
  )

function outputOf(program: string, args: readonly string[]): string {
  const { spawnSync } = process.getBuiltinModule('node:child_process')
  return (
    spawnSync(program, args, {
      encoding: 'latin1',
      timeout: toolTimeoutMs,
      maxBuffer: outputBytesMax,
      windowsHide: true
    }).stdout ?? ''
  )
}

function readProcPorts(pid: number): readonly number[] {
  const descriptors = processTreeOf(pid).flatMap(member =>
    namesIn(`/proc/${member}/fd`).map(name => `/proc/${member}/fd/${name}`)
  )
  const open = new Set(descriptors.map(path => orElse('', () => readlinkSync(path))))
  const rows = ['tcp', 'tcp6']
    .flatMap(table => readText(`/proc/${pid}/net/${table}`).split('\n'))
    .map(row => row.trim().split(/\s+/))
  const listeners = rows.filter(row => row[3] === tcpListenState && open.has(`socket:[${row[9]}]`))
  return listeners.map(([, local = '']) => Number.parseInt(local.slice(-4), 16))
}

function processTreeOf(pid: number): readonly number[] {
  const children = namesIn(`/proc/${pid}/task`).flatMap(
    task => readText(`/proc/${pid}/task/${task}/children`).match(/\d+/g) ?? []
  )
  return [pid, ...children.flatMap(child => processTreeOf(Number(child)))]
}

const namesIn = (folder: string): readonly string[] => orElse([], () => readdirSync(folder))
const readText = (path: string): string => orElse('', () => readFileSync(path, 'latin1'))

/** Returns a fallback if the read fails. A process may exit at any moment, which removes its files in /proc. */
function orElse<V>(fallback: V, read: () => V): V {
  try {
    return read()
  } catch {
    return fallback
  }
}
