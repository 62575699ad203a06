// Accounts for the workloads that started, and for the custom resources, whose controllers usually do not run.

import type { PodSpec } from '../../../../kubernetes/kinds/index.js'
import { firstNames } from '../../../../runtime/std/index.js'
import type { ManifestObject } from '../../../manifests/index.js'
import { isTakenForCache, objectName } from '../../diagnosis/index.js'
import { isCustomResource, replicasOf, templateOf, type Workload } from '../application.js'
import { isRoute, mayRunPods } from './account.js'
import type { Ledger } from './ledger.js'

const listedNamesMax = 3

/** The workloads were read back from the cluster once they were healthy. */
export function checkWorkloads(workloads: readonly Workload[], ledger: Ledger): void {
  for (const workload of workloads) {
    const name = objectName(workload)
    if (replicasOf(workload) > 0) ledger.exercised(name)
    else if (workload.kind === 'DaemonSet')
      ledger.untested(name, `${name} selects no node of this cluster, so none of its pods ran.`)
    else ledger.untested(name, `${name} is scaled to zero, so none of its pods ran.`)
  }
  const caches = workloads.filter(workload => isTakenForCache(templateOf(workload).spec as PodSpec)).map(objectName)
  if (caches.length > 0)
    ledger.assume(
      `The data of ${firstNames(caches, listedNamesMax)} is disposable, as in a cache. If not, add a claim.`
    )
}

export interface CustomResources {
  readonly all: readonly ManifestObject[]
  /** These had a definition. */
  readonly installed: readonly ManifestObject[]
  /** True if a real operator has created pods. */
  readonly hasOperator: boolean
}

export function checkCustomResources({ all, installed, hasOperator }: CustomResources, ledger: Ledger): void {
  for (const object of all.filter(isCustomResource)) {
    const name = objectName(object)
    const isInstalled = installed.includes(object)
    if (isRoute(object)) ledger.untested(name, `No call went through ${name}, because kabuki routes only Ingresses.`)
    else if (mayRunPods(object) && isInstalled && hasOperator) ledger.exercised(name)
    else if (mayRunPods(object))
      ledger.untested(
        name,
        `${name} seems to ask for pods, but none ran. Pass its operator too, and add --runtime runc.`
      )
    else if (!isInstalled) ledger.leftOut(name)
    else if (!hasOperator) ledger.leftOut(name, `${name} was installed, but what its controller does was not tested.`)
  }
}
