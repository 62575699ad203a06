// Tests how the objects that a cluster needs before it starts are applied.

import t from 'tap'
import { applyPrerequisite } from '../../../lib/testing/prerequisites.js'

t.test('only a CustomResourceDefinition is waited for, until it is established', async t => {
  const calls = []
  const withCondition = (status: string) => ({ status: { conditions: [{ type: 'Established', status }] } })
  const client = {
    apply: async ({ kind }) => calls.push(`apply ${kind}`),
    until: async (_, isWanted) => calls.push(['False', 'True'].map(status => isWanted(withCondition(status))))
  }
  for (const kind of ['Secret', 'CustomResourceDefinition']) await applyPrerequisite(client, { kind })
  t.strictSame(calls, ['apply Secret', 'apply CustomResourceDefinition', [false, true]])
})
