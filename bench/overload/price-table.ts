// Formats measured prices as the source of lib/kubernetes/costs/prices.ts.

import { execFileSync } from 'node:child_process'
import { cpus } from 'node:os'
import type { Prices } from '../../lib/kubernetes/costs/index.js'

const versionOf = (program: string) => /\d+\.\d+\.\d+/.exec(execFileSync(program, ['--version'], { encoding: 'utf8' }))

export function formatPriceTable(prices: Prices): string {
  const rows = Object.entries(prices).map(([work, price]) => `  ${work}: [${price.join(', ')}]`)
  const programs = `Kubernetes ${versionOf('kube-apiserver')} and etcd ${versionOf('etcd')}`
  return `// The CPU time of each kind of work, in ms: a fixed part, a part for each kB of fields, and one for each kB of data.
//
// \`npm run bench -- prices\` wrote this file. It measured ${programs} on one core of: ${cpus()[0]?.model.trim()}.

import type { Prices } from './cost.js'

export const prices: Prices = {
${rows.sort().join(',\n')}
}
`
}
