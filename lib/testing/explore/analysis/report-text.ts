// Formats a report as text, 80 columns wide. What happens without faults comes first, then the findings, and the
// verdict last.
//
// Ids, paths and commands are never wrapped, so they can be pasted. User-supplied text never starts a line.

import {
  firstLines,
  firstNames,
  formatCount,
  formatDuration,
  formatWrappedList,
  toPrintable
} from '../../../runtime/std/index.js'
import { fieldLines, hangingIndent, unwrappedFieldLines } from '../../../tools/findings/index.js'
import {
  hasFired,
  isLoggedError,
  type Report,
  type ReportedError,
  type ReportedFinding,
  type ReportedPlan
} from './report.js'

const width = 80
const labelWidth = 11
const otherPlansMax = 6
const listedMax = 20
const skippedMax = 3
const unreachedMax = 10
const manifestLinesMax = 14

export function formatReportText(report: Report, { listsUnused = false } = {}): string {
  if (report.error !== undefined) return formatError(report.error)
  const { findings, unconfirmed, notes, accepted, notFound, plans, ended } = report
  const sections = [
    ...notes.filter(isLoggedError).map(note => noteLines('ERROR', note)),
    list('Without faults', report.facts ?? []),
    ...findings.map((finding, index) => findingLines(`FINDING ${index + 1}`, finding)),
    ...unconfirmed.map(finding => findingLines('UNCONFIRMED', finding)),
    findings.some(({ trace }) => trace !== undefined)
      ? ['`kabuki playground FILE` shows a trace in your browser.']
      : [],
    ...notes.filter(note => !isLoggedError(note)).map(note => noteLines('Note', note)),
    list('Accepted findings', accepted.map(describeAccepted)),
    list('Accepted, but no longer found', notFound),
    referenceLines(report),
    ended === 'listed' ? ['Plans, in the order they run', ...plans.map(({ id }) => `  ${id}`)] : [],
    permissionLines(report, listsUnused),
    coverageLines(report),
    list('Plans whose fault did not fire', withOutcome(plans, 'not-fired')),
    list('Undecided plans', withOutcome(plans, 'undecided')),
    limitLines(report),
    summaryLines(report)
  ]
  return toPrintable(sections.flatMap(lines => (lines.length === 0 ? [] : lines.join('\n'))).join('\n\n'))
}

function list(heading: string, items: readonly string[], max = listedMax): string[] {
  if (items.length === 0) return []
  const more = items.length > max ? [`  and ${items.length - max} more (see -o json)`] : []
  return [heading, ...items.slice(0, max).flatMap(item => hangingIndent('  ', item, 4)), ...more]
}

/** An id names one difference, so the others that it covers are shown. */
const describeAccepted = ({ id, differences: [, ...others] }: ReportedFinding): string => [id, ...others].join('; ')
const withOutcome = (plans: readonly ReportedPlan[], requested: ReportedPlan['outcome']): string[] =>
  plans.filter(({ outcome }) => outcome === requested).map(({ id, why }) => (why === undefined ? id : `${id}: ${why}`))

function referenceLines({ steps, references, masks }: Report): string[] {
  if (references === 0) return []
  const agreed = `${references} runs without faults agree`
  const masked =
    masks.length === 0
      ? [`${agreed}. No value varies between them.`]
      : list(`${agreed}. These values vary and are not compared:`, masks)
  return [formatWrappedList('Steps: ', steps, width), ...masked]
}

function permissionLines({ rights, plans }: Report, listsUnused: boolean): string[] {
  if (rights === undefined) return []
  const missing = rights.lacked.map(({ verb, resource, namespace, plan }) => {
    return `${verb} ${resource}${namespace === '' ? '' : ` in ${namespace}`}, ${plan === undefined ? 'with no fault' : `in plan ${plan}`}`
  })
  const unused = rights.unused.map(({ role, resource, verbs }) => `${role}: ${verbs.join(', ')} ${resource}`)
  const count = rights.unused.reduce((sum, { verbs }) => sum + verbs.length, 0)
  const heading = `Unused permissions${plans.some(({ outcome }) => outcome === 'not-played') ? ' in the plans that ran' : ''}`
  const unusedLines = listsUnused ? list(heading, unused, unused.length) : [`${heading}: ${count} (see --show-unused).`]
  return [
    ...(missing.length === 0
      ? ['The operator had all the permissions it needed.']
      : list('Missing permissions', missing)),
    ...(count === 0 ? [] : unusedLines)
  ]
}

function coverageLines({ coverage }: Report): string[] {
  if (coverage === undefined) return []
  const { covered, statements, unreached, directory } = coverage
  const share = `${Math.floor((100 * covered) / statements)}% of the operator's statements ran (${covered} of ${statements}, without generated code).`
  const functions = unreached.map(
    ({ name, file, line, statements }) => `${name}, ${formatCount(statements, 'statement')}, ${file}:${line}`
  )
  return [
    ...hangingIndent('', `${share} This is a lower bound, because killed processes write no coverage data.`),
    ...list('The largest functions that no run reached', functions, unreachedMax),
    ...(directory === undefined ? [] : [`The data for \`go tool covdata\` is in ${directory}`])
  ]
}

export function findingLines(heading: string, finding: ReportedFinding): string[] {
  const { id, title, step, differences, harm, plan, change, manifests, log, trace, steps, replay } = finding
  const fault = plan === undefined ? 'None. This happens without a fault.' : `In step ${plan.step}, ${plan.fault}.`
  return [
    ...hangingIndent(`${heading}  `, title),
    ...(change === undefined ? fieldLines('fault', fault) : fieldLines('change', change.text)),
    ...fieldLines('why', plan?.why),
    ...fieldLines('harm', harm),
    ...fieldLines('after', `step ${step}`),
    ...differences.flatMap((line, index) => fieldLines(index === 0 ? 'differs' : '', line, 2)),
    ...fieldLines('repeats', formatReproductions(finding)),
    ...firstLines(finding.otherPlans, otherPlansMax).flatMap((line, index) =>
      unwrappedFieldLines(index === 0 ? 'also in' : '', line)
    ),
    ...manifestLines(manifests),
    ...unwrappedFieldLines('id', id),
    ...unwrappedFieldLines('steps', steps),
    ...unwrappedFieldLines('log', log),
    ...unwrappedFieldLines('trace', trace),
    ...(replay === undefined
      ? unwrappedFieldLines('plan', (plan ?? change)?.id)
      : unwrappedFieldLines('replay', replay))
  ]
}

/** Returns no lines if a manifest is too long. It then appears only in the steps file and in the JSON output. */
function manifestLines(manifests: readonly string[] = []): string[] {
  const both = manifests.map(text => text.trimEnd().split('\n'))
  if (both.some(lines => lines.length > manifestLinesMax)) return []
  return both.flatMap((lines, version) =>
    lines.flatMap((line, index) => unwrappedFieldLines(index > 0 ? '' : version === 0 ? 'before' : 'changed', line))
  )
}

const noteLines = (heading: string, { id, title, why, plan, change, log }: ReportedFinding): string[] => [
  ...hangingIndent(heading.padEnd(labelWidth), title),
  ...fieldLines('why', why),
  ...unwrappedFieldLines('id', id.startsWith('note:') ? undefined : id),
  ...unwrappedFieldLines('plan', (plan ?? change)?.id),
  ...unwrappedFieldLines('log', log)
]

function formatReproductions({
  plan,
  withFault,
  withoutFault,
  otherPlans,
  isMendedByRestart
}: ReportedFinding): string {
  const counts = [
    plan !== undefined && `${withFault.times} of ${formatCount(withFault.of, 'run')} with the fault`,
    `${withoutFault.times} of ${withoutFault.of} without${plan === undefined ? ' a fault' : ''}`
  ]
  return [
    `In ${counts.filter(Boolean).join(', ')}.`,
    otherPlans.length > 0 && `${formatCount(otherPlans.length, 'other plan')} showed it too.`,
    isMendedByRestart !== undefined && `A restart ${isMendedByRestart ? 'fixes' : 'does not fix'} it.`
  ]
    .filter(Boolean)
    .join(' ')
}

const outcomeLabels: Readonly<Record<ReportedPlan['outcome'], string>> = {
  passed: 'passed',
  alarm: 'raised an alarm',
  'not-fired': 'did not fire',
  undecided: 'undecided',
  'not-played': 'not run'
}

function summaryLines(report: Report): string[] {
  const { plans, ended, notices, skipped = [], tookMs } = report
  const counts = Object.entries(outcomeLabels).flatMap(([outcome, outcomeLabel]) => {
    const { length } = plans.filter(plan => plan.outcome === outcome)
    return length === 0 ? [] : `${length} ${outcomeLabel}`
  })
  const earlyEndLines =
    ended === 'time'
      ? ['The time limit was reached.']
      : ended === 'interrupted' && report.result === 'failed'
        ? ['Interrupted.']
        : []
  const countLines =
    ended === 'listed' || plans.length === 0 ? [] : [`${formatCount(plans.length, 'plan')}: ${counts.join(', ')}.`]
  return [
    ...notices,
    [...countLines, ...earlyEndLines].join(' '),
    formatPlansNotRun(report),
    fieldsText(report),
    `${formatVerdict(report)}${skipped.length === 0 ? '' : `; skipped ${firstNames(skipped, skippedMax)}`} (${formatDuration(tookMs)})`
  ]
    .filter(text => text !== '')
    .flatMap(text => hangingIndent('', text))
}

/** A run with findings has limits too, and they remain when the findings are fixed. */
function limitLines({ result, ended, doubts, excused = [], notTried = [] }: Report): string[] {
  if (ended === 'listed') return []
  return [
    ...hangingIndent('', `Not tried: ${notTried.join(', ')}.`),
    ...list(
      `Ignored as harmless: ${formatCount(excused.length, 'difference')}, judged in part by their names`,
      excused
    ),
    ...list('Even without the findings, this run would have no verdict', result === 'failed' ? doubts : [])
  ]
}

function fieldsText({ fields, ended }: Report): string {
  if (fields === undefined || ended === 'listed') return ''
  const { tried, untried, rejected } = fields
  const rest = rejected.length === 0 ? '' : ` The API accepted no value for ${rejected.length} more.`
  return `${tried.length} of ${formatCount(tried.length + untried.length, 'field')} tried.${rest}`
}

/** Counts the plans that did not run by their kind, which is the first part of the id. */
function formatPlansNotRun({ plans, ended }: Report): string {
  const kindOf = ({ id }: ReportedPlan): string => id.replace(/:.*/, '')
  const notRun = ended === 'listed' ? [] : plans.filter(({ outcome }) => outcome === 'not-played')
  const shares = [...new Set(notRun.map(kindOf))].map(kind => {
    const [notRunCount, totalCount] = [notRun, plans].map(subset => subset.filter(plan => kindOf(plan) === kind).length)
    return `${notRunCount} of ${totalCount} ${kind}`
  })
  return shares.length === 0 ? '' : `Not run: ${shares.join(', ')}.`
}

function formatVerdict({ result, ended, findings, accepted, doubts, plans }: Report): string {
  const acceptedSuffix = accepted.length === 0 ? '' : `, ${accepted.length} accepted`
  if (result === 'failed') return `FAILED: ${formatCount(findings.length, 'finding')}${acceptedSuffix}`
  if (result === 'error') return `no verdict: ${doubts.join('; ')}`
  if (ended === 'listed') return `${formatCount(plans.length, 'plan')}; --plan ID runs one`
  const fired = plans.filter(hasFired).length
  return `passed: no findings${fired < plans.length ? ` in ${fired} of ${plans.length} plans` : ''}${acceptedSuffix}`
}

/** Formats an error. Line breaks in the message are preserved, because it may contain a list. */
function formatError({ message, advice, output }: ReportedError): string {
  const [first = '', ...others] = message.split('\n')
  const sections = [
    [...hangingIndent('', `kabuki: ${first}`), ...others.flatMap(line => hangingIndent('  ', line, 4))],
    output === '' ? [] : ['The operator printed:', ...output.split('\n').map(line => `  | ${line}`)],
    advice === '' ? [] : advice.split('\n').flatMap(line => hangingIndent('', line))
  ]
  return toPrintable(sections.flatMap(lines => (lines.length === 0 ? [] : lines.join('\n'))).join('\n\n'))
}
