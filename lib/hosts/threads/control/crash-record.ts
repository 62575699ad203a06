// Counts the crashes of kabuki's own components, so that a chaos run does not blame their effects on the user. It
// counts those of users' controllers separately.

/** A fault ends an actor with another reason, and containers and users' controllers have other addresses. */
const crashPattern = /^(failed: |memory$)/
const componentPattern =
  /^[^/]+\/(store|apiserver|scheduler|controller-manager|kubelet|kube-proxy|containers|shim|runc|fabric|dns)$/

const controllerCauses: ReadonlyMap<string, string> = new Map([
  ['memory', 'ran out of memory'],
  ['hung', 'was stuck in one turn']
])

export class CrashRecord {
  count = 0
  latest = ''
  /** The crashes of users' controllers, by address. */
  readonly controllers: Record<string, { readonly count: number; readonly cause: string }> = {}

  handleExit(address: string, reason: string): void {
    if (address.endsWith('/reconciler')) return this.#handleControllerExit(address, reason)
    if (!crashPattern.test(reason) || !componentPattern.test(address)) return
    this.count++
    this.latest = `${address} ${reason === 'memory' ? 'ran out of memory' : reason}`
  }

  #handleControllerExit(address: string, reason: string): void {
    const cause = controllerCauses.get(reason) ?? (crashPattern.test(reason) ? reason : undefined)
    if (cause !== undefined) this.controllers[address] = { count: (this.controllers[address]?.count ?? 0) + 1, cause }
  }
}
