// Prints a hint when a client of a foreground cluster needs a later Kubernetes version. Each version is suggested only
// once.

import type { Cluster } from '../lib/hosts/threads/index.js'
import { versionHint } from '../lib/kubernetes/health/index.js'

export function printVersionHints(cluster: Cluster, print: (text: string) => void): void {
  let lastHintedVersion = ''
  cluster.runtime.facts.listen((_, facts) => {
    if (typeof facts.laterVersion !== 'string' || facts.laterVersion <= lastHintedVersion) return
    lastHintedVersion = facts.laterVersion
    print(`hint: ${versionHint([facts])}`)
  })
}
