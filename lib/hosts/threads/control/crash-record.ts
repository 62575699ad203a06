// Counts the crashes of kabuki's own components, so that a chaos run does not blame their effects on the user.

/** A fault ends an actor with another reason, and containers and users' controllers have other addresses. */
const crashPattern = /^(failed: |memory$)/
const componentPattern =
  /^[^/]+\/(store|apiserver|scheduler|controller-manager|kubelet|kube-proxy|containers|runc|fabric|dns)$/

export class CrashRecord {
  count = 0
  latest = ''

  handleExit(address: string, reason: string): void {
    if (!crashPattern.test(reason) || !componentPattern.test(address)) return
    this.count++
    this.latest = `${address} ${reason === 'memory' ? 'ran out of memory' : reason}`
  }
}
