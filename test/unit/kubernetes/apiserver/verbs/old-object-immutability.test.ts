// During an update, the fields of the stored object are shared with admission, the kind's strategy and the new object.
// This test checks that none of them mutates those fields.

import t from 'tap'
import { AdmissionChain } from '../../../../../lib/kubernetes/apiserver/admission/chain.js'
import { apiVersionOf, kinds } from '../../../../../lib/kubernetes/kinds/index.js'
import { bases } from '../../kinds/random-objects.js'
import { TestCluster } from '../fixture-cluster.js'

function deepFreeze(value: unknown): void {
  if (typeof value === 'object' && value !== null) Object.values(Object.freeze(value)).forEach(deepFreeze)
}

/** Objects of these kinds would make the server call other servers or reject later requests. */
const skippedKinds = /Webhook|APIService|Admission|CustomResourceDefinition|ResourceQuota|LimitRange/

t.test('an update never mutates the old object', async t => {
  const { admit } = AdmissionChain.prototype
  AdmissionChain.prototype.admit = function (admission) {
    if (admission.operation === 'UPDATE') Object.values(admission.old ?? {}).forEach(deepFreeze)
    return admit.call(this, admission)
  }
  const cluster = await TestCluster.start()
  t.teardown(() => {
    AdmissionChain.prototype.admit = admit
    cluster.close()
  })
  await cluster.createDefaultServiceAccount()
  const failures: string[] = []
  let updates = 0
  for (const [index, base] of bases.entries()) {
    const kind = kinds.find(candidate => candidate.kind === base.kind && apiVersionOf(candidate) === base.apiVersion)
    if (kind === undefined || skippedKinds.test(kind.kind)) continue
    const path = `/${kind.group === '' ? 'api' : 'apis'}/${base.apiVersion}${kind.namespaced ? '/namespaces/default' : ''}/${kind.plural}`
    // The object has no labels, because a status update then runs defaulting a second time.
    if ((await cluster.post(path, { ...base, metadata: { name: `a${index}` } })).status !== 201) continue
    const subresources = kind.subresources.filter(({ name, part }) => name === 'status' || part !== undefined)
    for (const part of ['', ...subresources.map(({ name }) => `/${name}`)]) {
      const { status, body } = await cluster.patch(`${path}/a${index}${part}`, 'merge-patch+json', {
        metadata: { annotations: { a: part } }
      })
      if (status === 200) updates++
      if (status >= 500) failures.push(`${kind.plural}${part}: ${body.message}`)
    }
  }
  t.strictSame(failures, [])
  t.ok(updates > 50)
})
