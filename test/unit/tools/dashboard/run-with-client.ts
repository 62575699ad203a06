// Runs the dashboard's flows against an API server of the tests.

import { ApiClient } from '../../../../lib/kubernetes/client/index.js'
import type { TestCluster } from '../../kubernetes/apiserver/fixture-cluster.js'

let performers = 0

/** Returns a function that runs a flow with an API client, and resolves to its result. */
export const clientRunnerOf =
  (cluster: TestCluster) =>
  (flow: (client: ApiClient) => Generator<any, any, any>): Promise<any> =>
    new Promise(resolve => {
      const perform = function* (ctx: any) {
        resolve(yield* flow(new ApiClient(ctx, { apiservers: ['control-0/apiserver' as never], fieldManager: 'page' })))
      }
      const performer = { name: 'performer', init: (ctx: any) => void ctx.run(perform(ctx)), on: {} }
      cluster.host.start(`root/performer-${++performers}`, performer)
    })
