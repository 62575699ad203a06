// Formats one suite of test cases as JUnit XML. All text is escaped.

import { toPrintable } from '../../runtime/std/index.js'

export interface TestCase {
  /**
   * The XML attributes, which must include `classname` and `name`. CI systems merge test cases that have the same name.
   */
  readonly attributes: Attributes
  readonly result: 'passed' | 'failure' | 'error' | 'skipped'
  /** A one-line summary. It is not used for a test case that passed. */
  readonly message?: string
  readonly text?: string
}

type Attributes = Readonly<Record<string, string | number>>

export function formatJunitXml(name: string, tookMs: number, cases: readonly TestCase[], output = ''): string {
  const count = (result: TestCase['result']): number => cases.filter(testCase => testCase.result === result).length
  const totals = { tests: cases.length, failures: count('failure'), errors: count('error'), time: tookMs / 1000 }
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    `<testsuites${formatAttributes(totals)}>`,
    `  <testsuite${formatAttributes({ name, ...totals, skipped: count('skipped') })}>`,
    ...cases.map(
      testCase => `    <testcase${formatAttributes(testCase.attributes)}>${formatCaseBody(testCase)}</testcase>`
    ),
    ...(output === '' ? [] : [`    <system-out>${escapeXml(output)}</system-out>`]),
    '  </testsuite>',
    '</testsuites>',
    ''
  ].join('\n')
}

function formatCaseBody({ result, message, text = '' }: TestCase): string {
  if (result === 'passed') return text === '' ? '' : `<system-out>${escapeXml(text)}</system-out>`
  const head = `${result}${message === undefined ? '' : formatAttributes({ message })}`
  return text === '' ? `<${head}/>` : `<${head}>${escapeXml(text)}</${result}>`
}

const formatAttributes = (values: Attributes): string =>
  Object.entries(values)
    .map(([name, value]) => ` ${name}="${escapeXml(String(value))}"`)
    .join('')

/** XML 1.0 has no way to write most control characters, a lone surrogate, U+FFFE or U+FFFF. */
const escapeXml = (text: string): string =>
  toPrintable(text)
    .replace(/[\ud800-\udfff\ufffe\uffff]/gu, '\ufffd')
    .replace(/[<>&"\n]/g, character => `&#${character.charCodeAt(0)};`)
