// Implements the process port. Linux-only values are read from /proc.

import { readdirSync, readFileSync } from 'node:fs'
import { definePort, type PortFactory } from '../../../runtime/actor/index.js'
import type { ProcessProtocol, ProcessUsage } from '../index.js'

export const createProcessPort = (): PortFactory => () => {
  const startedSeconds = Math.round(Date.now() / 10 - process.uptime() * 100) / 100
  return definePort<ProcessProtocol>({
    name: 'process',
    on: {
      usage() {
        const { user, system } = process.cpuUsage()
        return {
          cpuSeconds: (user + system) / 1e6,
          residentBytes: process.memoryUsage.rss(),
          startedSeconds,
          ...readLinuxUsage()
        }
      }
    }
  })
}

function readLinuxUsage(): Pick<ProcessUsage, 'virtualBytes' | 'openFiles' | 'openFilesMax'> {
  try {
    const [, virtualKib] = /^VmSize:\s+(\d+) kB/m.exec(readFileSync('/proc/self/status', 'utf8')) ?? []
    const [, openFilesMax] = /^Max open files\s+(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8')) ?? []
    return {
      ...(virtualKib === undefined ? {} : { virtualBytes: Number(virtualKib) * 1024 }),
      openFiles: readdirSync('/proc/self/fd').length,
      ...(openFilesMax === undefined ? {} : { openFilesMax: Number(openFilesMax) })
    }
  } catch {
    return {}
  }
}
