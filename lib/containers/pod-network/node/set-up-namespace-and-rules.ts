// Sets up the network namespace in which this process runs, and loads rules into it.

import { execFile } from 'node:child_process'
import * as fs from 'node:fs'
import { clusterRoutes, clusterRules, clusterSysctls, type NetworkRanges } from '../index.js'

const commandTimeoutMs = 30_000
const outputBytesMax = 16 << 20
const kernelModules = 'veth nf_tables nft_ct nft_chain_nat nft_nat nft_masq nft_numgen nft_hash nft_reject_ipv4'

/** Call this once, and only inside the cluster's own network namespace. Throws an error with advice for the user. */
export async function setUpNetwork(ranges: NetworkRanges): Promise<void> {
  try {
    for (const [name, value] of Object.entries(clusterSysctls)) {
      const file = `/proc/sys/net/${name}`
      if (!name.startsWith('ipv6/') || fs.existsSync(file)) fs.writeFileSync(file, value)
    }
    await Promise.all([runWithInput('ip -batch -', clusterRoutes(ranges)), loadRules(clusterRules(ranges))])
  } catch (error) {
    throwUnsupported(error as Error)
  }
}

export function throwUnsupported({ message, code }: NodeJS.ErrnoException): never {
  if (code === 'ETIMEDOUT')
    throw new Error(
      `cannot set up the pod network: ${message}\nThe machine may be overloaded. Stop other work, and try again`
    )
  const needs = 'It needs nft 1.0 or later, and a kernel with policy routing, conntrack zones and NAT in nftables'
  throw new Error(`cannot set up the pod network: ${message}\n${needs}. Try \`sudo modprobe -a ${kernelModules}\``)
}

/** Loads rules atomically. They go through `cat` because Node's pipes are sockets, which nft 1.0.9 cannot read. */
export const loadRules = (rules: string): Promise<unknown> => runWithInput('cat | nft -f -', rules)

/** Runs a shell command with that input, and returns its output. */
export const runWithInput = (command: string, input: string, timeoutMs = commandTimeoutMs): Promise<string> =>
  new Promise((resolve, reject) => {
    const child = execFile(
      '/bin/sh',
      ['-c', command],
      { timeout: timeoutMs, maxBuffer: outputBytesMax },
      (error, stdout, stderr) => {
        if (error === null) return resolve(stdout)
        const name = command.replace('cat | ', '')
        if (error.killed === true)
          reject(Object.assign(new Error(`${name} timed out after ${timeoutMs / 1_000} s`), { code: 'ETIMEDOUT' }))
        else reject(new Error(`${name}: ${stderr.split('\n', 2).join(' ').trim() || error.message}`))
      }
    )
    child.stdin?.on('error', () => undefined).end(input)
  })
