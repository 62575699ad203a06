// Clicks the dashboard's buttons in a browser, and verifies their effects with kubectl.

import type { Page } from 'playwright-core'
import type { Test } from 'tap'
import { skipUnlessLong } from '../support/long.js'
import { type TestCluster, until } from './cli-cluster-harness.js'

const onlyLong = { skip: skipUnlessLong }

const experimentYaml = (name: string): string => `cluster: { nodes: 1 }
manifests: { apiVersion: v1, kind: ConfigMap, metadata: { name: ${name} } }
steps:
  - fault: { action: api, verb: delete, resource: secrets, fail: 500, id: of-the-guest }
  - wait: { get: configmap/go-on }
  - expect: { get: configmap/${name} }
`

/** Expects the cluster to have a Deployment named "web" with two pods. */
export async function testDashboardActions(t: Test, cluster: TestCluster, tab: Page): Promise<void> {
  const openTab = (name: string) => tab.getByRole('tab', { name, exact: true }).click()
  const press = (name: string | RegExp) => tab.getByRole('button', { name, exact: true }).click()
  const treeItem = (text: string) => tab.getByRole('treeitem').filter({ hasText: text })
  const names = async (resource: string): Promise<string[]> =>
    (await cluster.get(resource)).items.map((item: any) => item.metadata.name)

  await t.test('the dashboard opens on the workloads of the user, and can scale and restart a Deployment', async t => {
    await cluster.kubectlOk('create', 'deployment', 'machinery', '--image=nginx', '--replicas=0', '-n', 'kube-system')
    await tab.reload()
    await treeItem('Deployment web').waitFor()
    await tab.getByRole('button', { name: "control-0's deployment-controller" }).waitFor()
    await tab.getByLabel('Namespace').selectOption('kube-system')
    await treeItem('Deployment machinery').waitFor()
    t.equal(await treeItem('Deployment web').count(), 0)
    await tab.getByLabel('Namespace').selectOption('Your namespaces')
    await treeItem('Deployment web').click()
    t.equal(await treeItem('machinery').count(), 0)
    await tab.getByRole('spinbutton', { name: 'Replicas' }).fill('1')
    await press('Scale')
    await tab.getByText('Deployment web was scaled to 1.').waitFor()
    await press('Restart')
    await tab.getByText('Deployment web was restarted.').waitFor()
    await cluster.kubectlOk('rollout', 'status', 'deployment', 'web')
    t.strictSame((await cluster.get('replicasets')).items.map((item: any) => item.spec.replicas).sort(), [0, 1])
  })

  await t.test('the dashboard can hold an API request with a fault rule, and then release it', async t => {
    await openTab('Faults')
    await tab.getByLabel('Fault type').selectOption('api')
    await tab.locator('[name=name]').fill('held')
    await tab.locator('[name=hold]').selectOption('before')
    await press('Inject')
    await tab.getByText('never fired').waitFor()
    const creating = cluster.kubectlOk('create', 'configmap', 'held')
    await tab.getByText('fired once, holds 1 request').waitFor()
    t.notOk((await names('configmaps')).includes('held'))
    await press(/^Release api-/)
    await creating
    await press(/^End api-/)
    await tab.getByText('No faults or rules are active.').waitFor()
  })

  await t.test(
    'an experiment started from the dashboard reaches a verdict and cleans up after itself',
    onlyLong,
    async t => {
      await openTab('Experiments')
      const run = async (text: string): Promise<void> => {
        await tab.getByLabel('Experiment as YAML').fill(text)
        await press('Run in this cluster')
      }
      const listLeftovers = async () => [
        ...(await names('faults')),
        ...(await names('configmaps')).filter(name => name === 'visitor')
      ]
      await run('steps: [{ run: date }]')
      await tab.getByText('the dashboard cannot run programs').waitFor()
      await run(experimentYaml('held'))
      await tab.getByText('ConfigMap held already exists').waitFor()
      await run(experimentYaml('visitor'))
      await tab.getByText('Running: wait for configmap/go-on').waitFor()
      t.strictSame(await listLeftovers(), ['of-the-guest', 'visitor'])
      await press('Run in this cluster')
      await tab.getByText('is still running').waitFor()
      await press('Stop')
      await tab.getByText('interrupted before the verdict').waitFor()
      await until('the experiment has cleaned up', async () => (await listLeftovers()).length === 0)
      await run(experimentYaml('visitor'))
      await tab.getByText('Running: wait for configmap/go-on').waitFor()
      await cluster.kubectl('delete', 'secret', 'none') // The experiment passes only if its rule has fired.
      await cluster.kubectlOk('create', 'configmap', 'go-on')
      await tab.getByText(/^Passed after/).waitFor()
      t.strictSame(await listLeftovers(), [])
    }
  )
}
