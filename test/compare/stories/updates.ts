// Runs the update test cases of `npm test` against both servers.

import { resultOf, updateCases } from '../../kubernetes/apiserver/verbs/update-cases.js'
import type { Request } from '../server.js'
import type { Story } from '../stage.js'

export const updateStory: Story = {
  name: 'updates',
  async play(s) {
    for (const row of updateCases) {
      await s.compute(row[0], server =>
        resultOf(row, s.namespace, (method, path, body, type) =>
          server.send({ method: method as Request['method'], path, body, ...(type && { headers: { 'content-type': type } }) })
        )
      )
    }
  }
}
