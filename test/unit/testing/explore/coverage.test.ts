// Tests how a Go operator's coverage data is collected, merged and reported.

import { readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import {
  addGoCounters,
  buildExploreReport,
  encodeGoCounters,
  formatReportText,
  isGeneratedGoFile,
  parseGoMetadata
} from '../../../../lib/testing/explore/analysis/index.js'
import { CoverageCollector } from '../../../../lib/testing/explore/runner/coverage/coverage-collector.js'
import { terminate } from '../../../../lib/testing/index.js'
import { testdir } from '../../../support/testdir.js'
import { countersAfterReturn, countersAfterSignal, goModule, metadataFile } from './go-coverage-fixture.js'

const metadata = parseGoMetadata(metadataFile)
const hash = Buffer.from(metadata.hash).toString('hex')
const started = { [`covmeta.${hash}`]: metadataFile }
const countersName = `covcounters.${hash}.1.1`

t.test('the counters of all processes are merged into one file, and reported without generated code', async t => {
  const out = testdir(t, { ...goModule, ...started, coverage: { [countersName]: 'outdated' } })
  const collector = new CoverageCollector()
  for (const counters of [countersAfterReturn, countersAfterSignal]) {
    writeFileSync(join(out, countersName), counters)
    collector.collect(out)
  }
  const coverage = collector.finish({ program: join(out, 'bin/mill'), out }, text => t.fail(text))
  const unreached = [
    { name: 'chooseMaster', file: 'main.go', line: 11, statements: 2 },
    { name: 'repair', file: 'main.go', line: 10, statements: 1 }
  ]
  t.strictSame(coverage, { statements: 9, covered: 6, unreached, processes: 2, directory: join(out, 'coverage') })
  t.equal(readdirSync(join(out, 'coverage')).length, 2)
  const report = buildExploreReport(
    {
      ended: 'done',
      reference: undefined,
      plans: [],
      findings: [],
      notices: [],
      ms: 0,
      coverage,
      facts: ['No pod ran.']
    },
    { accepted: [], selection: 'all', artifactsOf: () => ({}) }
  )
  t.match(
    formatReportText(report),
    /^Without faults\n {2}No pod ran\.\n\n66% .*lower\sbound.*chooseMaster, 2 statements, main\.go:11/s
  )
})

t.test('counts survive encoding, and stop at their maximum', async t => {
  const counting = { ...metadata, countMax: 2 ** 32 - 1 }
  const counters = new Map([['200 3', [0, 128, 2 ** 31]]])
  t.strictSame(
    [...addGoCounters(counters, encodeGoCounters(counters, counting), counting)],
    [['200 3', [0, 256, 2 ** 32 - 1]]]
  )
})

t.test('a damaged file gives a notice instead of a figure', async t => {
  t.throws(() => parseGoMetadata(metadataFile.subarray(0, -1)), /incomplete/)
  t.throws(() => parseGoMetadata(countersAfterReturn), /not known/)
  const [collector, notices] = [new CoverageCollector(), [] as string[]]
  collector.collect(testdir(t, { ...started, [countersName]: countersAfterReturn.subarray(0, -1) }))
  t.equal(
    collector.finish({ program: '' }, text => notices.push(text)),
    undefined
  )
  t.strictSame(notices, ['A coverage file could not be read: it is incomplete.'])
})

t.test('a path marks a file as generated only if its source is missing', async t => {
  const path = 'api/zz_generated.deepcopy.go'
  t.strictSame(
    [
      isGeneratedGoFile(path, undefined),
      isGeneratedGoFile(path, 'package v1'),
      isGeneratedGoFile('main.go', undefined)
    ],
    [true, false, false]
  )
})

t.test('only an instrumented operator is asked to exit, until it has ignored that three times', async t => {
  const folder = testdir(t, { plain: {}, started })
  const [collector, asked, notices] = [new CoverageCollector(), [] as string[], [] as string[]]
  for (const name of ['plain', ...Array<string>(5).fill('started')]) {
    const ignore = async (): Promise<boolean> => {
      asked.push(name)
      return false
    }
    await collector.stop({ pid: 1, dir: join(folder, name), [terminate]: ignore })
  }
  t.strictSame(asked, ['started', 'started', 'started'])
  collector.finish({ program: '' }, text => notices.push(text))
  t.match(notices.join(), /wrote no coverage data\. It must handle SIGTERM/)
})
