// Finds what a user means by a target of `kabuki chaos`. docs/reference/faults.md lists the forms.

import { isLabelTarget, splitRole, tryParseTarget } from '../../../faults/index.js'
import { dnsActor } from '../../../kubernetes/names/index.js'
import { matchesGlob } from '../../../runtime/std/index.js'
import type { ComponentState } from './components.js'
import type { History } from './history.js'
import { actorOf, isController, machineOf } from './names.js'
import { removedMembersOf, withoutRemovedMembers } from './store-members.js'

export interface TargetSource {
  readonly history: History
  readonly components: readonly ComponentState[]
}

const runtimes = ['containers', 'shim', 'runc']

/** Returns whether a target selects by pool or by labels, which the record does not have. */
export const selectsByLabel = (text: string): boolean => /^(zone|pool)\//.test(text) || isLabelTarget(text)

/** Returns the machines, the addresses of the actors, or the pods that match. */
export function findTargets(source: TargetSource, text: string, namespace: string): string[] {
  const { history } = source
  const target = tryParseTarget(text, namespace)
  if (target === undefined) return []
  const found =
    target.of === 'pods'
      ? target.pods.flatMap(pod => ('name' in pod ? findPods(history, pod) : targetsOfLastFault(history, text)))
      : target.names.flatMap(name => findComponents(source, name))
  return [...new Set(found)]
}

const findPods = (history: History, { namespace, name }: { namespace: string; name: string }): string[] =>
  [...history.objects()].filter(object => matchesGlob(`Pod/${namespace}/${name}`, object))

/** Returns what a selector matched when it was last the target of a fault. */
function targetsOfLastFault({ faults }: History, selector: string): readonly string[] {
  const span = faults.all.findLast(({ fault }) => fault.entry.selectors?.[0] === selector)
  if (span === undefined) return []
  const { pods, targets } = span.fault.entry
  // The first link of a fault starts at one of its targets.
  const [machine, peer] = (targets[0] ?? '').split('>')
  return pods ?? (peer === undefined ? targets : [machine as string])
}

function findComponents({ history, components }: TargetSource, name: string): readonly string[] {
  if (selectsByLabel(name)) return targetsOfLastFault(history, name)
  const stopped = history.faults.all.filter(({ effect }) => effect === 'down' || effect === 'paused')
  const faulted = stopped.flatMap(({ targets }) => [...targets]).filter(target => tryParseTarget(target)?.of !== 'pods')
  const known = [...components.map(({ address }) => address), ...faulted, ...removedMembersOf(history)]
  const machines = known.map(machineOf).filter(machine => machine !== 'root' && matchesGlob(name, machine))
  if (machines.length > 0) return machines
  const [role = '', qualifier] = splitRole(name)
  const roles = [role, role.replace(/^kube-/, '')]
  if (qualifier === 'follower')
    return withoutRemovedMembers(history, components)
      .filter(({ actor, isLeader }) => roles.includes(actor) && !isLeader)
      .map(({ address }) => address)
  const found = known.filter(
    address => matchesGlob(name, address) || (qualifier === undefined && roles.includes(actorOf(address)))
  )
  return found.length > 0 ? found : findIdleActor(components, name)
}

/** Some actors start only when they are first needed, and are not known before. */
function findIdleActor(components: readonly ComponentState[], name: string): string[] {
  if (name === 'dns' || name === dnsActor) return [dnsActor]
  if (name.includes('/')) {
    const isOnMachine = components.some(({ address }) => machineOf(address) === machineOf(name))
    return isOnMachine && (isController(name) || runtimes.includes(actorOf(name))) ? [name] : []
  }
  const managers = components.filter(({ actor }) => actor === 'controller-manager')
  const manager = managers.find(({ isLeader }) => isLeader) ?? managers[0]
  return isController(name) && manager !== undefined ? [`${machineOf(manager.address)}/${name}`] : []
}
