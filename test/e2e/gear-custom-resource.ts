// Defines Gear, a sample custom resource. Tests create it, disrupt the cluster, and then check that it is unchanged.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Test } from 'tap'
import { type TestCluster, until } from './cli-cluster-harness.js'

const spec = {
  type: 'object',
  properties: { teeth: { type: 'integer', minimum: 3 }, kind: { type: 'string', default: 'spur' } }
}

const definition = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: 'gears.example.com' },
  spec: {
    group: 'example.com',
    scope: 'Namespaced',
    names: { plural: 'gears', kind: 'Gear' },
    versions: [
      { name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: { type: 'object', properties: { spec } } } }
    ]
  }
}

const gear = { apiVersion: 'example.com/v1', kind: 'Gear', metadata: { name: 'small' }, spec: { teeth: 12 } }

export async function createGearResource(t: Test, cluster: TestCluster): Promise<void> {
  const writeManifest = (name: string, object: object): string => {
    const path = join(cluster.dataDir, name)
    writeFileSync(path, JSON.stringify(object))
    return path
  }
  t.match(await cluster.kubectlOk('apply', '-f', writeManifest('definition.json', definition)), /created/)
  const gearFile = writeManifest('gear.json', gear)
  await until('the Gear kind is served', async () => (await cluster.kubectl('apply', '-f', gearFile)).code === 0)
}

/** Asserts that the Gear still exists, has its default values, and is still validated against its schema. */
export async function assertGearResourceIntact(t: Test, cluster: TestCluster): Promise<void> {
  const found = await until('the Gear can be read', () =>
    cluster.kubectlOk('get', 'gear', 'small', '-o', 'jsonpath={.spec}')
  )
  t.strictSame(JSON.parse(found), { kind: 'spur', teeth: 12 })
  const invalidPatch = await cluster.kubectl('patch', 'gear', 'small', '--type=merge', '-p', '{"spec":{"teeth":2}}')
  t.match(invalidPatch.stderr, /spec.teeth in body should be greater than or equal to 3/)
}
