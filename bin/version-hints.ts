// Prints a hint when a client of a foreground cluster needs a later Kubernetes version. Each version is suggested only once.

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
