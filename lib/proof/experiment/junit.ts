// JUnit: a report as the XML that CI systems show, with a test case for each check.

import { printable } from '../../runtime/std/index.js'
import type { Check, Report } from './report.js'

/** XML 1.0 has no way to write most control characters, a lone surrogate, U+FFFE or U+FFFF. */
const escaped = (text: string): string =>
  printable(text)
    .replace(/[\ud800-\udfff\ufffe\uffff]/gu, '\ufffd')
    .replace(/[<>&"\n]/g, character => `&#${character.charCodeAt(0)};`)

const attributes = (values: Readonly<Record<string, string | number>>): string =>
  Object.entries(values)
    .map(([name, value]) => ` ${name}="${escaped(String(value))}"`)
    .join('')

export function junitOf({ file, question, tookMs, checks, errors }: Report): string {
  const count = (result: Check['result']): number => checks.filter(check => check.result === result).length
  const problems = errors.length === 0 ? [] : [errors.join('\n')]
  const totals = { tests: checks.length + problems.length, failures: count('failed'), errors: problems.length, time: tookMs / 1000 }
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    `<testsuites${attributes(totals)}>`,
    `  <testsuite${attributes({ name: question || file, ...totals, skipped: count('skipped') })}>`,
    ...checks.map(check => caseOf(check, file)),
    ...problems.map(
      message =>
        `    <testcase${attributes({ classname: file, name: 'the experiment runs' })}><error${attributes({ message })}/></testcase>`
    ),
    '  </testsuite>',
    '</testsuites>',
    ''
  ].join('\n')
}

function caseOf({ group, name, line, result, tookMs, detail }: Check, file: string): string {
  const inside = {
    passed: detail === '' ? '' : `<system-out>${escaped(detail)}</system-out>`,
    failed: `<failure${attributes({ message: detail })}>${escaped(`${file}:${line}: ${detail}`)}</failure>`,
    skipped: '<skipped/>'
  }[result]
  // The line keeps equal steps apart: CI systems take cases of one name for one case.
  const head = attributes({ classname: file, name: `${group}, line ${line}: ${name}`, file, line, time: tookMs / 1000 })
  return `    <testcase${head}>${inside}</testcase>`
}
