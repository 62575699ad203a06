// Creates the default objects that startup does not wait for: the flow control configuration, and an APIService for
// each served group version. The APIServices are updated as kinds are added and removed.
//
// Every apiserver does this through loopback requests. A write that another server has already made is rejected or has
// no effect.

import { ask, type Flow, sleep } from '../../../runtime/actor/index.js'
import { apiServiceKind, flowSchemaKind, priorityLevelConfigurationKind } from '../../kinds/index.js'
import { formatTime } from '../../object/index.js'
import {
  autoManagedLabel,
  hasLocalService,
  localService,
  manageContinuously
} from '../aggregation/local-api-services.js'
import type { LoopbackClient } from '../context/loopback.js'
import { defaultFlowSchemas, defaultPriorityLevels } from '../flowcontrol/default-configuration.js'
import { cachedEntry, entriesOf } from '../storage/cache-lookup.js'
import { freshTimeoutMs } from '../storage/watch-cache/reflector.js'
import { virtualResources } from '../virtual/virtual-resources.js'
import { authenticationInfo, authenticationInfoPath } from './authentication-info.js'
import type { BootstrapContext } from './bootstrap.js'
import { createAll, type DefaultObject, defaultsOf } from './bulk-create.js'

const servicesPath = '/apis/apiregistration.k8s.io/v1/apiservices'
const retryMs = 500
const triesMax = 60

export class DefaultObjects {
  readonly #context: BootstrapContext
  readonly #send: LoopbackClient
  #hasStarted = false
  #isBusy = false
  #isStale = false

  constructor(context: BootstrapContext, send: LoopbackClient) {
    this.#context = context
    this.#send = send
    context.catalogue.subscribe(() => this.#onKindsChanged())
  }

  *write(): Flow<void> {
    const now = formatTime(this.#context.ctx.clusterMs)
    const flowControlObjects = [
      ...defaultsOf(this.#context, priorityLevelConfigurationKind, defaultPriorityLevels),
      ...defaultsOf(this.#context, flowSchemaKind, defaultFlowSchemas(now))
    ]
    const services = [...this.#servedVersions(false)].map(([, [group, version]]) =>
      localService(group, version, false, now)
    )
    for (const all of [flowControlObjects, defaultsOf(this.#context, apiServiceKind, services)]) {
      if (all.length > 0 && !(yield* createAll(this.#context, all))) yield* this.#createEach(all)
    }
    if (this.#context.trust.clientCaPem) yield* this.#applyAuthentication()
    this.#hasStarted = true
    yield* this.#reconcileWithRetries()
  }

  /** This runs at every startup, because the CAs may have changed. */
  *#applyAuthentication(): Flow<void> {
    for (let tries = 1; tries <= triesMax; tries++) {
      const path = `${authenticationInfoPath}?fieldManager=kube-apiserver&force=true`
      if ((yield* this.#send('PATCH', path, authenticationInfo(this.#context.trust))) < 500) return
      yield* sleep('monotonic', retryMs)
    }
  }

  *#createEach(all: readonly DefaultObject[]): Flow<void> {
    let remaining = all
    for (let tries = 1; remaining.length > 0 && tries <= triesMax; tries++) {
      if (tries > 1) yield* sleep('monotonic', retryMs)
      const failed: DefaultObject[] = []
      for (const item of remaining) if (!(yield* this.#create(item))) failed.push(item)
      remaining = failed
    }
  }

  /** Returns false if the store does not respond. */
  *#create({ resource: { kind, stored }, object }: DefaultObject): Flow<boolean> {
    if (cachedEntry(this.#context, stored, object.metadata.name ?? '') !== undefined) return true
    return (yield* this.#send('POST', `/apis/${kind.group}/${kind.version}/${kind.plural}`, object)) < 500
  }

  /**
   * Returns the served group versions by APIService name. `custom` selects those of CRDs instead of the built-in ones.
   */
  #servedVersions(custom: boolean): Map<string, readonly [group: string, version: string]> {
    const kinds = this.#context.catalogue.all
      .filter(({ kind }) => (kind.schema !== undefined) === custom)
      .map(({ kind }) => kind)
    const all = custom ? kinds : [...kinds, ...virtualResources].filter(({ group }) => hasLocalService(group))
    const registered = all.filter(({ group }) => group !== apiServiceKind.group)
    return new Map(registered.map(({ group, version }) => [`${version}.${group}`, [group, version]]))
  }

  // The methods below keep the APIServices in sync with the CRDs.

  #onKindsChanged(): void {
    this.#isStale = true
    if (this.#hasStarted && !this.#isBusy) this.#context.ctx.run(this.#reconcileWithRetries())
  }

  *#reconcileWithRetries(): Flow<void> {
    this.#isBusy = true
    try {
      for (let tries = 1; this.#isStale && tries <= triesMax; tries++) {
        this.#isStale = false
        if (!(yield* this.#reconcile())) {
          this.#isStale = true
          yield* sleep('monotonic', retryMs)
        }
      }
    } finally {
      this.#isBusy = false
    }
  }

  *#reconcile(): Flow<boolean> {
    const { ctx } = this.#context
    if (!(yield* ask(ctx.self, freshTimeoutMs, 'fresh')).ok) return false
    const desired = this.#servedVersions(true)
    const stored = entriesOf(this.#context, apiServiceKind).map(entry => entry.object().metadata)
    const existing = new Set(stored.map(({ name = '' }) => name))
    const obsolete = stored.filter(
      ({ name = '', labels }) => labels?.[autoManagedLabel] === manageContinuously && !desired.has(name)
    )
    let isDone = true
    for (const { name } of obsolete)
      isDone = (yield* this.#send('DELETE', `${servicesPath}/${name}`, {})) < 500 && isDone
    for (const [name, [group, version]] of desired) {
      if (existing.has(name)) continue
      const service = localService(group, version, true, formatTime(ctx.clusterMs))
      isDone = (yield* this.#send('POST', servicesPath, service)) < 500 && isDone
    }
    return isDone
  }
}
