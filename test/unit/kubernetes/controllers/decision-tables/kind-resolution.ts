import t from 'tap'
import { type ApiClient, failed, ok, statusError } from '../../../../../lib/kubernetes/client/index.js'
import { RestMapper } from '../../../../../lib/kubernetes/controllers/discovery.js'

const kind = (name: string) => ({ name: `${name.toLowerCase()}s`, kind: name, namespaced: true, verbs: ['get'] })

/** Returns a client that serves the given discovery documents by path, and the list of paths that were requested. */
function fakeDiscovery(served: Record<string, unknown>): {
  readonly client: ApiClient
  readonly requestedPaths: string[]
} {
  const requestedPaths: string[] = []
  const call = function* (_method: string, path: string) {
    requestedPaths.push(path)
    yield* [] // The flow returns without suspending.
    return served[path] === undefined ? failed(statusError(404, undefined)) : ok(served[path])
  }
  return { client: { call } as unknown as ApiClient, requestedPaths }
}

/** Returns the result of a flow that never suspends. */
const runSync = <R>(flow: Generator<unknown, R>): R => flow.next().value as R

t.test('an apiVersion and a kind are resolved to a resource through discovery', async t => {
  const { client, requestedPaths } = fakeDiscovery({
    '/api/v1': { resources: [kind('Pod'), { ...kind('Pod'), name: 'pods/status' }] },
    '/apis/apps': { versions: [{ groupVersion: 'apps/v1' }] },
    '/apis/apps/v1': { resources: [kind('Deployment')] }
  })
  const kinds = new RestMapper(client)
  const rows: readonly (readonly [apiVersion: string, kind: string, meant?: string, inGroup?: string])[] = [
    ['v1', 'Pod', 'v1/pods', 'v1/pods'],
    ['apps/v1', 'Deployment', 'v1/deployments', 'v1/deployments'],
    ['apps/v1', 'deployment', 'v1/deployments', 'v1/deployments'],
    ['apps/v1beta1', 'Deployment', undefined, 'v1/deployments'],
    ['apps/v1', 'DEPLOYMENT'],
    ['v1', 'Deployment'],
    ['example.com/v1', 'Deployment']
  ]
  for (const [apiVersion, name, ...expected] of rows) {
    const resolved = [kinds.find(apiVersion, name), kinds.findInGroup(apiVersion, name)].map(runSync)
    t.strictSame(
      resolved.map(resource => resource && `${resource.version}/${resource.plural}`),
      [expected[0], expected[1]],
      `${apiVersion} ${name}`
    )
  }
  requestedPaths.length = 0
  runSync(kinds.find('v1', 'Pod'))
  t.strictSame(requestedPaths, [], 'a cached kind needs no further request')
})

t.test('a failed lookup is not cached, so a kind is found once it is added', async t => {
  const served = { '/apis/example.com/v1': { resources: [kind('Car')] } }
  const kinds = new RestMapper(fakeDiscovery(served).client)
  t.equal(runSync(kinds.find('example.com/v1', 'Boat')), undefined)
  served['/apis/example.com/v1'].resources.push(kind('Boat'))
  t.equal(runSync(kinds.find('example.com/v1', 'Boat'))?.plural, 'boats')
})
