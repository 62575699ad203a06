// Finds the TCP ports that a program listens on, by reading /proc.

import { readdirSync, readFileSync, readlinkSync } from 'node:fs'

/** The default start of Linux's ephemeral port range. */
export const ephemeralPortFirst = 32_768
const tcpListenState = '0A'

/** Includes the ports of the process's descendants. Works only on Linux. */
export function listeningPortsOf(pid: number): readonly number[] {
  const descriptors = processTreeOf(pid).flatMap(member => namesIn(`/proc/${member}/fd`).map(name => `/proc/${member}/fd/${name}`))
  const open = new Set(descriptors.map(path => orElse('', () => readlinkSync(path))))
  const rows = ['tcp', 'tcp6'].flatMap(table => readText(`/proc/${pid}/net/${table}`).split('\n')).map(row => row.trim().split(/\s+/))
  const listeners = rows.filter(row => row[3] === tcpListenState && open.has(`socket:[${row[9]}]`))
  return [...new Set(listeners.map(([, local = '']) => Number.parseInt(local.slice(-4), 16)))].sort((a, b) => a - b)
}

function processTreeOf(pid: number): readonly number[] {
  const children = namesIn(`/proc/${pid}/task`).flatMap(task => readText(`/proc/${pid}/task/${task}/children`).match(/\d+/g) ?? [])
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
