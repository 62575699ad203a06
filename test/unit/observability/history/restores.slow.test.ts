// Tests which writes and restores `kabuki why` names after a restore has undone changes and let revisions repeat.

import t from 'tap'
import { findCitedWrite } from '../../../../lib/observability/history/why/cited-writes.js'
import { History } from '../../../../lib/observability/history/why/index.js'
import { inDefault, podOf } from '../../../simulation/simulated-cluster.js'
import { ExplainedCluster } from './explained-cluster.js'

const deployments = '/apis/apps/v1/namespaces/default/deployments'
const labels = { app: 'web' }

class RestoredCluster extends ExplainedCluster {
  constructor(replicas: number) {
    super({ nodes: 1, stores: 1 })
    const spec = { replicas, selector: { matchLabels: labels }, template: { ...podOf(''), metadata: { labels } } }
    this.request('POST', deployments, { metadata: { name: 'web' }, spec })
    this.wait(3)
  }

  get podNames(): string[] {
    return this.get(`${inDefault}/pods`).items.map(({ metadata }) => metadata.name)
  }

  save(): void {
    this.#operate({ action: 'save', backup: 'nightly' })
  }

  restore(bumpRevision = 0): void {
    this.#operate({ action: 'restore', backup: 'nightly', bumpRevision, markCompacted: bumpRevision > 0 })
  }

  scale(replicas: number): void {
    this.request('PATCH', `${deployments}/web`, { spec: { replicas } })
  }

  restart(...actors: string[]): void {
    for (const actor of actors) this.inject('kill', actor)
  }

  sentences(target: string): string {
    return this.why(target)
      .steps.map(({ text, gap = '' }) => `${text} ${gap}`)
      .join('\n')
  }

  #operate(operation): void {
    this.until('the operation is done', () => this.resultOf(this.host.operateStore(operation)).remainder === undefined)
  }
}

const everything = ['apiserver', 'controller-manager', 'scheduler', 'worker-1/kubelet']

for (const [title, path, patchOf] of [
  ['an object with a similar name', `${inDefault}/configmaps/web-config`, index => ({ data: { a: `${index}` } })],
  ['the same object', `${deployments}/web`, index => ({ metadata: { labels: { a: `${index}` } } })]
] as const)
  t.test(`a lost write to ${title} is not blamed for what a write with its revision has caused`, async t => {
    const cluster = new RestoredCluster(0)
    cluster.request('POST', `${inDefault}/configmaps`, { metadata: { name: 'web-config' } })
    cluster.save()
    for (let index = 0; index < 150; index++) cluster.request('PATCH', path, patchOf(index))
    cluster.restore()
    cluster.restart(...everything)
    cluster.wait(30)
    cluster.scale(1)
    cluster.wait(3)
    const chain = cluster.sentences(`pod/${cluster.podNames[0]}`)
    t.match(chain, /You scaled Deployment web from 0 to 1/)
    t.notMatch(chain, /web-config|labels|The record/)

    const history = new History(cluster.records)
    const scaling = history.changesOf('Deployment.apps/default/web').findLast(({ entry }: any) => entry.fields)
    t.equal(history.timelines.findAll({ revision: (scaling as any).entry.revision }, history.length).length, 2)
    const cited = [...history.records()].flatMap(record =>
      ((record.entry as any).why?.causes ?? [])
        .filter(({ stamp }) => stamp !== undefined)
        .map(cause => ({ cause, write: findCitedWrite(history, cause, record) }))
    )
    const found = cited.filter(({ write }) => typeof write !== 'string')
    t.ok(found.length > 10)
    t.strictSame(
      found.filter(({ cause, write }) => cause.stamp !== write.entry.stamp),
      [],
      'readers and writers agree on the stamps'
    )
  })

t.test('a container that is gone after a restore leads to the deletion of its pod and to the restore', async t => {
  const cluster = new RestoredCluster(0)
  cluster.runPod('db')
  cluster.save()
  cluster.request('DELETE', `${inDefault}/pods/db`)
  cluster.until('the pod is gone', () => cluster.podNames.length === 0)
  cluster.restore(1_000)
  cluster.wait(30)
  const chain = cluster.sentences('pod/db')
  t.match(chain, /You deleted the pod.*You restored the store.*brought back the pod.*found the container main/s)
  t.notMatch(chain, /had stopped\.\s*$|machine|The record/m)
})

t.test('a restore that undoes a scaling explains the workload and its pods, until the next scaling', async t => {
  const cluster = new RestoredCluster(3)
  cluster.inject('kill', 'worker-1')
  cluster.wait(20)
  cluster.scale(4)
  cluster.wait(5)
  cluster.save()
  cluster.scale(2)
  cluster.wait(5)
  cluster.restore(1_000)
  cluster.wait(15)
  const chain = cluster.sentences('deployment/web')
  t.match(chain, /You scaled the Deployment from 4 to 2.*You restored the store.*undid the latest changes/s)
  t.notMatch(chain, /You killed|from 3 to 4/)
  cluster.scale(5)
  cluster.wait(5)
  t.strictSame(cluster.why('deployment/web').faults, [])
})

for (const [lack, container] of [
  ['CPU', { resources: { requests: { cpu: '5' } } }],
  ['a host port', { ports: [{ containerPort: 80, hostPort: 80 }] }]
] as const)
  t.test(
    `a pod that lacks ${lack} leads to the pod that holds it, and to the restore that has forgotten that`,
    async t => {
      const cluster = new RestoredCluster(1)
      const spec = { containers: [{ name: 'main', image: 'nginx', ...container }] }
      cluster.save()
      cluster.runPod('forgotten', spec)
      cluster.restore()
      cluster.restart('apiserver', 'controller-manager', 'scheduler')
      cluster.wait(30)
      cluster.createPod('next', spec)
      cluster.wait(2)
      t.match(
        cluster.sentences('pod/next'),
        /You created pod forgotten.*The restore removed pod forgotten.*rejected the pod.*in use by pod forgotten\)/s
      )
    }
  )
