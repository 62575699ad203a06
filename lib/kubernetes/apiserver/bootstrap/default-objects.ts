// Creates the default objects that startup does not wait for: the flow control configuration, and an APIService for
// each served group version. The APIServices are updated as kinds are added and removed.
//
// Every apiserver does this through loopback requests. A write that another server has already made is rejected or has
// no effect.

import { ask, type Flow, sleep } from '../../../runtime/actor/index.js'
import { apiServiceKind, flowSchemaKind, priorityLevelConfigurationKind } from '../../kinds/index.js'
import { formatTime } from '../../object/index.js'
import { hasLocalService, localService, managed, whileServed } from '../aggregation/local-api-services.js'
import type { Send } from '../context/loopback.js'
import { flowSchemas, priorityLevels } from '../flowcontrol/default-configuration.js'
import { cachedEntry, entriesOf } from '../storage/lookup.js'
import { freshTimeoutMs } from '../storage/watch-cache/feed.js'
import { virtualResources } from '../virtual/virtual-resources.js'
import { authenticationInfo, authenticationInfoPath } from './authentication-info.js'
import type { BootstrapContext } from './bootstrap.js'
import { createAll, type Default, defaultsOf } from './first-write.js'

const servicesPath = '/apis/apiregistration.k8s.io/v1/apiservices'
const retryMs = 500
const triesMax = 60

export class DefaultObjects {
  readonly #context: BootstrapContext
  readonly #send: Send
  #isBegun = false
  #isBusy = false
  #isStale = false

  constructor(context: BootstrapContext, send: Send) {
    this.#context = context
    this.#send = send
    context.catalogue.follow(() => this.#changed())
  }

  *write(): Flow<void> {
    const now = formatTime(this.#context.ctx.clusterMs)
    const ofFlow = [
      ...defaultsOf(this.#context, priorityLevelConfigurationKind, priorityLevels),
      ...defaultsOf(this.#context, flowSchemaKind, flowSchemas(now))
    ]
    const services = [...this.#served(false)].map(([, [group, version]]) => localService(group, version, false, now))
    for (const all of [ofFlow, defaultsOf(this.#context, apiServiceKind, services)]) {
      if (all.length > 0 && !(yield* createAll(this.#context, all))) yield* this.#createEach(all)
    }
    if (this.#context.trust.clientCaPem) yield* this.#applyAuthentication()
    this.#isBegun = true
    yield* this.#follow()
  }

  /** This runs at every startup, because the CAs may have changed. */
  *#applyAuthentication(): Flow<void> {
    for (let tries = 1; tries <= triesMax; tries++) {
      const path = `${authenticationInfoPath}?fieldManager=kube-apiserver&force=true`
      if ((yield* this.#send('PATCH', path, authenticationInfo(this.#context.trust))) < 500) return
      yield* sleep('real', retryMs)
    }
  }

  *#createEach(all: readonly Default[]): Flow<void> {
    let left = all
    for (let tries = 1; left.length > 0 && tries <= triesMax; tries++) {
      if (tries > 1) yield* sleep('real', retryMs)
      const failed: Default[] = []
      for (const one of left) if (!(yield* this.#create(one))) failed.push(one)
      left = failed
    }
  }

  /** Returns false if the store does not respond. */
  *#create({ resource: { kind, stored }, object }: Default): Flow<boolean> {
    if (cachedEntry(this.#context, stored, object.metadata.name ?? '') !== undefined) return true
    return (yield* this.#send('POST', `/apis/${kind.group}/${kind.version}/${kind.plural}`, object)) < 500
  }

  /** Returns the served group versions by APIService name. `custom` selects those of CRDs instead of the built-in ones. */
  #served(custom: boolean): Map<string, readonly [group: string, version: string]> {
    const kinds = this.#context.catalogue.all.filter(({ kind }) => (kind.schema !== undefined) === custom).map(({ kind }) => kind)
    const all = custom ? kinds : [...kinds, ...virtualResources].filter(({ group }) => hasLocalService(group))
    const named = all.filter(({ group }) => group !== apiServiceKind.group)
    return new Map(named.map(({ group, version }) => [`${version}.${group}`, [group, version]]))
  }

  // The methods below keep the APIServices in sync with the CRDs.

  #changed(): void {
    this.#isStale = true
    if (this.#isBegun && !this.#isBusy) this.#context.ctx.run(this.#follow())
  }

  *#follow(): Flow<void> {
    this.#isBusy = true
    try {
      for (let tries = 1; this.#isStale && tries <= triesMax; tries++) {
        this.#isStale = false
        if (!(yield* this.#reconcile())) {
          this.#isStale = true
          yield* sleep('real', retryMs)
        }
      }
    } finally {
      this.#isBusy = false
    }
  }

  *#reconcile(): Flow<boolean> {
    const { ctx } = this.#context
    if (!(yield* ask(ctx.self, freshTimeoutMs, 'fresh')).ok) return false
    const wanted = this.#served(true)
    const stored = entriesOf(this.#context, apiServiceKind).map(entry => entry.object().metadata)
    const known = new Set(stored.map(({ name = '' }) => name))
    const gone = stored.filter(({ name = '', labels }) => labels?.[managed] === whileServed && !wanted.has(name))
    let isDone = true
    for (const { name } of gone) isDone = (yield* this.#send('DELETE', `${servicesPath}/${name}`, {})) < 500 && isDone
    for (const [name, [group, version]] of wanted) {
      if (known.has(name)) continue
      const service = localService(group, version, true, formatTime(ctx.clusterMs))
      isDone = (yield* this.#send('POST', servicesPath, service)) < 500 && isDone
    }
    return isDone
  }
}
