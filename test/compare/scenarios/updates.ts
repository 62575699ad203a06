// Runs the update test cases of the API server’s tests against both servers.

import { runUpdateCase, updateCases } from '../../unit/kubernetes/apiserver/verbs/update-cases.js'
import type { Request } from '../api-server-client.js'
import type { Scenario } from '../scenario-context.js'

export const updateScenario: Scenario = {
  name: 'updates',
  async play(s) {
    for (const row of updateCases) {
      await s.compute(row[0], server =>
        runUpdateCase(row, s.namespace, (method, path, body, type) =>
          server.send({
            method: method as Request['method'],
            path,
            body,
            ...(type && { headers: { 'content-type': type } })
          })
        )
      )
    }
  }
}
