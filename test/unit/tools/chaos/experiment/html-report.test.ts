// Tests the HTML page of experiment runs, and the samples that it plots.

import t from 'tap'
import { judgeExperiment, rejectedReport, renderHtmlReport } from '../../../../../lib/tools/chaos/experiment/index.js'
import { SampleRecorder } from '../../../../../lib/tools/chaos/experiment/timeline.js'

function render(text: string, calls: number): string {
  const recorder = new SampleRecorder(text)
  for (let index = 0; index < calls; index++)
    recorder.add({ atMs: index * 20, tookMs: index % 90, outcome: index === 1 ? 'lost' : 'succeeded', detail: text })
  const run = {
    ...rejectedReport({ file: text, host: 'threads', seed: 1 }, text),
    checks: [{ group: 'step', name: text, line: 1, result: 'failed', atMs: 0, tookMs: 0, detail: text }] as const,
    timeline: { faults: [{ description: text, atMs: 0, untilMs: 10 }], series: [recorder.series] }
  }
  const findings = [{ id: text, title: text, evidence: [text], replay: text }]
  const judgement = { ...run, findings, accepted: findings, warnings: [text] }
  return renderHtmlReport({ title: `All ${text}`, judgement, table: [[text], [[text]]], runs: [run, run] })
}

t.test('command output and names stay text', async t => {
  const tagsOf = (page: string) => page.match(/<[^>]*>/g)
  t.strictSame(tagsOf(render('"></title></pre><i>', 3)), tagsOf(render('plain', 3)))
})

t.test('the page of a long run is bounded, counts every call, and shows a single lost write', async t => {
  const page = render('db', 50_000)
  t.ok(page.length < 600_000)
  t.match(page, /49999 succeeded.* 1 acknowledged, but lost/)
})

t.test('the page begins with the verdict and the findings', async t => {
  const check = {
    group: 'diagnosis',
    name: 'no outage',
    line: 1,
    result: 'failed',
    atMs: 0,
    tookMs: 0,
    detail: 'one replica'
  } as const
  const run = {
    ...rejectedReport({ file: 'x.yaml', host: 'threads', seed: 1 }, ''),
    result: 'failed' as const,
    checks: [check]
  }
  const diagnosis = {
    causes: [{ id: 'one-replica', subject: 'deployment/web', text: 'one replica', isAvoidable: true, failedCalls: 1 }]
  }
  const judgement = judgeExperiment({ ...run, diagnosis }, { acceptedIds: [], replay: 'again' })
  const [, body] = renderHtmlReport({ title: 'x', judgement, runs: [run] }).split('</h1>')
  t.match(
    body.replace(/(<[^>]*>|\s)+/g, ' '),
    /^ Failed: 1 finding one replica one-replica:deployment\/web 1 failed call in x Repeat it: again/
  )
})

t.test('a finding shows the recorded chain of its lost pod as text', async t => {
  const check = {
    group: 'diagnosis',
    name: 'no outage',
    line: 1,
    result: 'failed',
    atMs: 0,
    tookMs: 0,
    detail: 'one replica'
  } as const
  const run = {
    ...rejectedReport({ file: 'x.yaml', host: 'threads', seed: 1 }, ''),
    result: 'failed' as const,
    checks: [check]
  }
  const causes = [
    { id: 'one-replica', subject: 'deployment/web', text: 'one replica', isAvoidable: true, failedCalls: 1 }
  ]
  const lostPods = [{ object: 'deployment/web', pod: 'default/web-1', steps: ['<b> deleted the pod.'] }]
  const judgement = judgeExperiment({ ...run, diagnosis: { causes, lostPods } }, { acceptedIds: [], replay: 'again' })
  const html = renderHtmlReport({ title: 'x', judgement, runs: [run] })
  t.match(html, /What happened to pod default\/web-1<\/summary><ol><li>&(lt|#60);b&(gt|#62); deleted the pod/)
})
