// ClusterNetwork: sets up the network namespace in which this process runs, and loads rules into it.

import { execFile } from 'node:child_process'
import * as fs from 'node:fs'
import { clusterRoutes, clusterRules, clusterSysctls, type NetworkRanges } from '../index.js'

const commandTimeoutMs = 30_000

/** To be called once, and only in a namespace that is the cluster's own. Throws an Error that says what to do. */
export async function setUpNetwork(ranges: NetworkRanges): Promise<void> {
  try {
    for (const [name, value] of Object.entries(clusterSysctls)) {
      const file = `/proc/sys/net/${name}`
      if (!name.startsWith('ipv6/') || fs.existsSync(file)) fs.writeFileSync(file, value)
    }
    await Promise.all([feed('ip -batch -', clusterRoutes(ranges)), loadRules(clusterRules(ranges))])
  } catch (error) {
    const needs = 'The kernel needs policy routing, and the modules veth, nf_tables, nft_ct, nft_chain_nat, nft_masq and nft_reject_ipv4'
    throw new Error(`cannot set up the pod network: ${(error as Error).message}\n${needs}: load them with \`sudo modprobe -a\``)
  }
}

/** The kernel takes all of them at one moment, or none. Node's pipes are sockets, which nft 1.0.9 refuses to read. */
export const loadRules = (rules: string): Promise<void> => feed('cat | nft -f -', rules)

const feed = (command: string, input: string): Promise<void> =>
  new Promise((resolve, reject) => {
    const child = execFile('/bin/sh', ['-c', command], { timeout: commandTimeoutMs }, (error, _stdout, stderr) =>
      error === null ? resolve() : reject(new Error(`${command}: ${stderr.split('\n', 2).join(' ').trim() || error.message}`))
    )
    child.stdin?.on('error', () => undefined).end(input)
  })
