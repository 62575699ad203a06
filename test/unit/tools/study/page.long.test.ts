// Tests the page of a study in a browser.

import t from 'tap'
import { readStudy, StudyResults } from '../../../../lib/tools/study/index.js'
import { renderStudyPage } from '../../../../lib/tools/study/node/index.js'
import { openChromium, unlessChromium } from '../dashboard/browser.js'

const text = `
cluster: { nodes: 0 }
vary: { cluster.electionTimeout: [500ms, 1s], cluster.stores: [3, 5] }
series: { leaders: { parts: store, where: { leads: true } } }
steps:
  - wait: 200s
  - fault: { action: kill, targets: [store:leader] }
  - { count: { leaderChanges: store }, measure: changes }`

function renderPage() {
  const study = readStudy('x.yaml', text, {})
  const results = new StudyResults(study)
  const values = Array.from({ length: 240 }, (_, second) => (second === 201 ? 0 : 1))
  for (const variant of study.variants)
    results.add(variant, {
      seed: 1,
      result: 'measured',
      measures: [{ name: 'changes', unit: 'count', outcome: 'measured', value: 123_456 }],
      series: [{ name: 'leaders', unit: 'count', everyMs: 1000, values }],
      marks: [{ path: 'steps[1]', name: 'kill', isFault: true, atMs: 200_000, untilMs: 200_000 }],
      ...{ failures: [], warnings: [], isRejected: false, probes: [] }
    })
  return renderStudyPage(results.report({ host: 'simulator', seeds: 1, version: '1' }, () => undefined))
}

t.test('the page is dark in a dark theme, fits a phone, and claims no check', unlessChromium, async t => {
  const browser = await openChromium()
  t.teardown(() => browser.close())
  const page = await browser.newPage({ viewport: { width: 360, height: 700 }, colorScheme: 'dark' })
  await page.setContent(renderPage())
  const brightnessOf = (selector, property) =>
    page.$eval(selector, (element, name) => Number(getComputedStyle(element)[name].match(/\d+/g)[1]), property)
  t.ok((await brightnessOf('body', 'backgroundColor')) < 60)
  t.ok((await brightnessOf('figure:nth-child(2) [aria-label=line] path', 'stroke')) > 100, 'the lines can be seen')
  const hidden = await page.$$eval('td', cells => cells.filter(cell => cell.getBoundingClientRect().right > innerWidth))
  t.equal(hidden.length, 0, 'each cell of the table is on the screen')
  t.equal(await page.evaluate('document.documentElement.scrollWidth'), 360, 'nothing shrinks the plots')
  const ticks = await page.$$eval(
    'section:last-of-type figure:first-child [aria-label="x-axis tick label"] text',
    all => all.map(({ textContent }) => Number(textContent))
  )
  t.ok(ticks[0] > 180 && ticks[0] <= 200, `the plot leaves out the set-up, and begins at ${ticks[0]} s`)
  t.notMatch(await page.innerText('body'), /No check failed/)
})
