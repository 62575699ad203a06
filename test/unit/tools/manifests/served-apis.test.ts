// Tests that Helm is told exactly what the API server serves.

import t from 'tap'
import { servedSubresources } from '../../../../lib/kubernetes/apiserver/discovery/discovery.js'
import { enabledVirtualResources } from '../../../../lib/kubernetes/apiserver/virtual/virtual-resources.js'
import { gatesOf, kubernetesVersions } from '../../../../lib/kubernetes/feature-gates/index.js'
import { apiVersionOf, kindsForGates } from '../../../../lib/kubernetes/kinds/index.js'
import { servedApis } from '../../../../lib/tools/manifests/index.js'

t.test('the list of APIs has every served group version, kind and subresource, and nothing else', async t => {
  for (const kubernetesVersion of kubernetesVersions) {
    const gates = gatesOf({ kubernetesVersion })
    const stored = kindsForGates(gates).flatMap(resource => [
      resource,
      ...servedSubresources(resource).map(({ kind }) => ({ ...resource, kind }))
    ])
    const resources = [...stored, ...enabledVirtualResources(false, false, gates)]
    const expected = resources.flatMap(resource => [
      apiVersionOf(resource),
      `${apiVersionOf(resource)}/${resource.kind}`
    ])
    t.strictSame(servedApis(kubernetesVersion).sort(), [...new Set(expected)].sort(), kubernetesVersion)
  }
})
