// Tests in a browser what the dashboard of a running cluster shows under load, behind a cut, and around a restart.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { unlessChromium } from '../unit/tools/dashboard/browser.js'
import { Tab, timeoutMs } from '../unit/tools/dashboard/tab.js'
import { portStart, TestCluster, until } from './cli-cluster-harness.js'

const options = { ...unlessChromium, timeout: 10 * timeoutMs }
const configMap = data => JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'settings' }, data })

t.setTimeout(options.timeout)

t.test('the dashboard of a running cluster', options, async t => {
  const args = ['--nodes', '1', '--page-port', String(portStart + 5)]
  let cluster = await TestCluster.up({ args })
  t.teardown(async () => {
    await cluster.end()
    cluster.remove()
  })
  const { page: url } = JSON.parse(await cluster.kabukiOk('dashboard', '-o', 'json'))
  const tab = await Tab.open(t, url)
  const { page } = tab
  const chart = (title: string) => page.locator('figure', { has: page.getByText(title, { exact: true }) })
  await cluster.kubectlOk('create', 'deployment', 'web', '--image=busybox', '--', 'sh', '-c', 'echo hello; sleep 1000')

  await t.test('Apply removes a key that kubectl has applied, and kubectl can apply again', options, async t => {
    const file = join(cluster.dataDir, 'settings.json')
    writeFileSync(file, configMap({ kept: '1', dropped: '2' }))
    await cluster.kubectlOk('apply', '-f', file)
    await tab.apply(configMap({ kept: '1' }))
    await tab.see('ConfigMap settings was applied.')
    await page.keyboard.press('Escape')
    t.strictSame((await cluster.get('configmap', 'settings')).data, { kept: '1' })
    writeFileSync(file, configMap({ other: '3' }))
    await cluster.kubectlOk('apply', '-f', file)
    t.strictSame((await cluster.get('configmap', 'settings')).data, { other: '3' })
  })

  await t.test('a log says that it waits for an API server that is cut off', options, async () => {
    await cluster.kubectlOk('rollout', 'status', 'deployment/web')
    await cluster.kabukiOk('chaos', 'partition', 'control-0')
    await page.getByRole('treeitem').filter({ hasText: 'Pod web-' }).click()
    await tab.press('Logs')
    await page.getByRole('log').getByText('Waiting for the API server').waitFor()
    await cluster.kabukiOk('chaos', 'heal', '--all')
    await page.getByRole('log').getByText('hello').waitFor()
  })

  await t.test('a quiet cluster has percentiles, and a flood is shown as a gap', options, async t => {
    await tab.show('Load')
    await tab.press('10 s')
    await chart('API writes')
      .getByText(/^\d+ responses?: median/)
      .waitFor()
    await cluster.kabukiOk('chaos', 'flood', 'apiserver', '--request', 'list pods', '--rate', '3000')
    await chart('API writes')
      .getByText(/^not fully recorded for/)
      .waitFor()
    t.equal(await chart('API writes').locator('.gaps').count(), 1)
    await page
      .locator('#stage')
      .getByRole('button', { name: /apiserver/ })
      .click()
    await page
      .getByRole('list', { name: 'Peers' })
      .getByText(/≥ [\d,]+ ←/)
      .first()
      .waitFor()
    await tab.show('Messages')
    await tab.see(/^at least [\d,]+ messages in/)
    await cluster.kabukiOk('chaos', 'heal', '--all')
  })

  await t.test('nothing says that the cluster does not respond once it is back', options, async () => {
    await tab.show('Objects')
    await tab.select('Deployment web')
    await cluster.end()
    await tab.see('The cluster has stopped')
    await tab.scale(2)
    await page.locator('.notice .bad', { hasText: 'did not respond' }).waitFor()
    cluster = await TestCluster.up({ args, dataDir: cluster.dataDir })
    const stale = page.getByText(/not respond|was lost/)
    await until('the notices are gone', async () => (await stale.count()) === 0)
  })
})
