// Reports the requests that the API servers are currently failing, from the facts that they publish. All servers
// together make one problem for each cause. Its text stays the same while the failures go on, and its detail counts
// them.

import type { ActorFacts } from '../../runtime/actor/index.js'
import { formatDuration } from '../../runtime/std/index.js'
import type { Problem } from './cluster-status.js'
import type { ComponentState } from './component-problems.js'

export function requestProblems(components: readonly ComponentState[]): Problem[] {
  const servers = components
    .filter(({ actor, state }) => actor === 'apiserver' && state === 'running')
    .map(({ facts }) => facts)
  return [
    ...webhookProblems(servers),
    ...overloadProblems(servers),
    ...throttlingProblems(servers),
    ...serverErrorProblems(servers)
  ]
}

/** Only one webhook is reported, although the API servers may describe several. */
function webhookProblems(servers: readonly ActorFacts[]): Problem[] {
  const reports = servers.filter(({ webhookProblem }) => webhookProblem !== undefined)
  const worst = reports.find(({ webhookBlocksStart }) => webhookBlocksStart === true) ?? reports[0]
  if (worst === undefined) return []
  return [
    {
      kind: 'webhook',
      subject: 'webhook',
      level: 'bad',
      text: String(worst.webhookProblem),
      detail: String(worst.webhookError)
    }
  ]
}

function overloadProblems(servers: readonly ActorFacts[]): Problem[] {
  const [worst] = reportsWith(servers, 'coreWaitMs')
  if (worst === undefined) return []
  const text = 'the API is overloaded: send less, or limit the client with a FlowSchema (or raise --cpus)'
  const detail = `A request waited ${formatDuration(Number(worst.coreWaitMs))} for a core, and ${worst.coreWork}.`
  return [{ kind: 'requests', subject: 'overload', level: 'bad', text, detail }]
}

function throttlingProblems(servers: readonly ActorFacts[]): Problem[] {
  const reports = reportsWith(servers, 'throttledRequests')
  if (reports.length === 0) return []
  const levels = wordsOf(reports, 'throttledLevels').join(' and ')
  const advice = "send fewer requests at once, or raise the level's nominalConcurrencyShares"
  const text = `flow control rejects requests of priority level ${levels} with 429: ${advice}`
  const detail = `${totalOf(reports, 'throttledRequests')} requests were rejected. The latest came from ${reports[0]?.throttledUser}.`
  return [{ kind: 'requests', subject: 'flow-control', level: 'bad', text, detail }]
}

function serverErrorProblems(servers: readonly ActorFacts[]): Problem[] {
  const reports = reportsWith(servers, 'failedRequests')
  if (reports.length === 0) return []
  const codes = wordsOf(reports, 'failedCodes').join(' and ')
  const faults = wordsOf(reports, 'failedByFaults').join(' and ')
  // The facts outlast the last failure by a few seconds, and only a fault is known to go on.
  const text =
    faults === ''
      ? `the API has failed requests with ${codes} in the last few seconds`
      : `the API fails requests with ${codes}: heal the fault ${faults}`
  const detail = `${totalOf(reports, 'failedRequests')} requests failed. The latest was ${reports[0]?.failedExample}`
  return [{ kind: 'requests', subject: 'requests', level: 'bad', text, detail }]
}

/** Returns the facts of the servers that publish this count, starting with the highest. */
const reportsWith = (servers: readonly ActorFacts[], count: string): ActorFacts[] =>
  servers.filter(facts => facts[count] !== undefined).sort((a, b) => Number(b[count]) - Number(a[count]))

const totalOf = (reports: readonly ActorFacts[], count: string): number =>
  reports.reduce((sum, facts) => sum + Number(facts[count]), 0)

function wordsOf(reports: readonly ActorFacts[], name: string): string[] {
  const words = reports.flatMap(facts => String(facts[name]).split(' '))
  return [...new Set(words)].filter(word => word !== '').sort()
}
