// `kabuki route` explains where connections to a service go, and why.

import type { Route } from '../../lib/cluster/index.js'
import { joinHostPort } from '../../lib/runtime/std/index.js'
import { proxyModes } from '../arguments.js'
import { type CommandOptions, call, print } from './call.js'

const latestShown = 10

export async function route(target: string, options: CommandOptions): Promise<void> {
  const answer = await call<Route>(options, 'route', { target })
  print(options, answer, textOf(target, answer))
  if (answer.proxies.every(({ rules, others }) => rules.length + others.length === 0)) process.exitCode = 1
}

const at = ({ address, port }: { readonly address: string; readonly port: number }): string => joinHostPort(address, port)

function textOf(target: string, { proxies, silent, hasKernelRules }: Route): string {
  const effect = hasKernelRules ? 'real pods use its last rules' : 'no service is reachable from that node'
  const lines = silent.map(node => `kube-proxy on ${node} is not responding: ${effect}`)
  const known = proxies.filter(({ rules }) => rules.length > 0)
  const [first] = known
  const other = proxies.flatMap(({ others }) => others)[0]
  if (first === undefined && other !== undefined) return [...lines, `${other.service} ${other.why}`].join('\n')
  if (first === undefined) return [...lines, `service ${target} was not found: \`kubectl get services -A\` lists all services`].join('\n')
  lines.push(`${first.rules[0]?.service}: ${proxyModes[first.mode]} (${first.mode})`)
  if (hasKernelRules) lines.push('for real pods, the kernel chooses one endpoint and tries no other')
  // Usually all nodes have the same rules. If they differ, the output groups them by node.
  const views = new Map<string, string[]>()
  for (const { node, rules } of known) {
    const text = rules.map(({ name, endpoints }) => `  ${name} -> ${endpoints.map(at).join(', ') || 'no endpoints'}`).join('\n')
    views.set(text, [...(views.get(text) ?? []), node])
  }
  for (const [text, nodes] of views) lines.push(...(views.size > 1 ? [`seen from ${nodes.join(', ')}`] : []), text)
  const latest = known.flatMap(({ node, decisions }) => decisions.map(decision => ({ node, ...decision }))).sort((a, b) => a.atMs - b.atMs)
  if (latest.length > 0)
    lines.push(`latest connections${latest.length > latestShown ? ` (${latestShown} of ${latest.length} recorded)` : ''}`)
  for (const { atMs, client, node, to, why } of latest.slice(-latestShown)) {
    const time = new Date(atMs).toISOString().slice(11, 19)
    lines.push(`  ${time}  ${client} via ${node} -> ${to}: ${why}`)
  }
  return lines.join('\n')
}
