// Prints which Kubernetes version the clients of a foreground cluster need, once for each version.

import type { Cluster } from '../lib/cluster/index.js'
import { versionHint } from '../lib/kubernetes/health/index.js'

export function sayVersionHints(cluster: Cluster, say: (text: string) => void): void {
  let said = ''
  cluster.runtime.facts.listen((_, facts) => {
    if (typeof facts.laterVersion !== 'string' || facts.laterVersion <= said) return
    said = facts.laterVersion
    say(`hint: ${versionHint([facts])}`)
  })
}
