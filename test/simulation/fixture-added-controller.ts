// Adds a controller to the index as a contributor would, runs it in a cluster, and prints what it wrote. This needs its
// own process, because the API server must be loaded after the controller has been added.

import { resources } from '../../lib/kubernetes/client/index.js'
import { controllers } from '../../lib/kubernetes/controllers/index.js'
import { rule } from '../../lib/kubernetes/roles/index.js'

const stamper = {
  name: 'stamp-controller',
  serviceAccount: 'stamper',
  extraRules: [rule('list watch patch', 'core', 'configmaps')],
  startTriggers: [{ resource: resources.configMaps }],
  start(scope) {
    scope.reconcileEach({
      resource: resources.configMaps,
      filter: ({ metadata, data }) => metadata.name === 'letter' && data === undefined,
      *reconcile({ metadata }) {
        const deletion = yield* scope.client.delete(resources.configMaps, metadata)
        yield* scope.client.patch(resources.configMaps, metadata, { data: { deletion: deletion.error.message } })
        return 'done'
      }
    })
  }
}
Array.prototype.push.call(controllers, stamper)

const { Cluster, inDefault } = await import('./simulated-cluster.js')
const cluster = new Cluster({ nodes: 0, stores: 1 })
const readLetter = () => cluster.get(`${inDefault}/configmaps/letter`)
cluster.request('POST', `${inDefault}/configmaps`, { metadata: { name: 'letter' } })
cluster.until('the controller has written', () => readLetter().data)
console.log(readLetter().data.deletion)
