// `kabuki route` explains where connections to a service go, and why.

import type { ServiceRoute } from '../../lib/hosts/threads/index.js'
import { joinHostPort } from '../../lib/runtime/std/index.js'
import { proxyModeDescriptions } from '../arguments.js'
import { type CommandOptions, callCluster, printResult } from './control-client.js'

const recentConnectionsMax = 10

export async function route(target: string, options: CommandOptions): Promise<void> {
  const response = await callCluster<ServiceRoute>(options, 'route', { target })
  printResult(options, response, formatRoute(target, response))
  if (response.proxies.every(({ rules, others }) => rules.length + others.length === 0)) process.exitCode = 1
}

const formatEndpoint = ({ address, port }: { readonly address: string; readonly port: number }): string =>
  joinHostPort(address, port)

function formatRoute(target: string, { proxies, silent, hasKernelRules }: ServiceRoute): string {
  const lines = silent.map(node => `kube-proxy on ${node} is not responding: the node keeps its last rules`)
  const proxiesWithRules = proxies.filter(({ rules }) => rules.length > 0)
  const [first] = proxiesWithRules
  const other = proxies.flatMap(({ others }) => others)[0]
  if (first === undefined && other !== undefined) return [...lines, `${other.service} ${other.why}`].join('\n')
  if (first === undefined)
    return [...lines, `service ${target} was not found: \`kubectl get services -A\` lists all services`].join('\n')
  lines.push(`${first.rules[0]?.service}: ${proxyModeDescriptions[first.mode]} (${first.mode})`)
  if (hasKernelRules) lines.push('for real pods, the kernel chooses one endpoint and tries no other')
  // Usually all nodes have the same rules. If they differ, the output groups them by node.
  const views = new Map<string, string[]>()
  for (const { node, rules } of proxiesWithRules) {
    const text = rules
      .map(({ name, endpoints }) => `  ${name} -> ${endpoints.map(formatEndpoint).join(', ') || 'no endpoints'}`)
      .join('\n')
    views.getOrInsert(text, []).push(node)
  }
  for (const [text, nodes] of views) lines.push(...(views.size > 1 ? [`seen from ${nodes.join(', ')}`] : []), text)
  const latest = proxiesWithRules
    .flatMap(({ node, decisions }) => decisions.map(decision => ({ node, ...decision })))
    .sort((a, b) => a.atMs - b.atMs)
  if (latest.length > 0)
    lines.push(
      `latest connections${latest.length > recentConnectionsMax ? ` (${recentConnectionsMax} of ${latest.length} recorded)` : ''}`
    )
  for (const { atMs, client, node, to, why } of latest.slice(-recentConnectionsMax)) {
    const time = new Date(atMs).toISOString().slice(11, 19)
    lines.push(`  ${time}  ${client} via ${node} -> ${to}: ${why}`)
  }
  return lines.join('\n')
}
