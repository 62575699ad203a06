// Implements resource-consumer, which consumes CPU and memory on request and exposes custom metrics, and the controller
// that drives many consumers.
//
// It uses no host resources, and only changes the usage that its pod reports.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { GoFlags } from '../go-flags.js'
import type { ProgramContext, ProgramHandlers, ProgramResponse } from '../stand-in-program-interface.js'
import { parseQuery, serveHttp, textResponse } from '../web/http-server.js'

const decoder = new TextDecoder()
const timeoutMs = 10_000
const validateParameters = (
  parameters: Readonly<Record<string, string>>,
  names: readonly string[]
): ProgramResponse | undefined => {
  if (names.some(name => (parameters[name] ?? '') === '')) return textResponse(400, 'not given function argument\n')
  const isInvalid = names.some(name => name !== 'metric' && !Number.isFinite(Number(parameters[name])))
  return isInvalid ? textResponse(400, 'incorrect function argument\n') : undefined
}

const baselineBytes = 4 << 20

/** For each route, the parameter that holds the amount, the usage field that it adds to, and its unit. */
const routes = {
  '/ConsumeCPU': { amount: 'millicores', usageField: 'milliCpu', unit: 1 },
  '/ConsumeMem': { amount: 'megabytes', usageField: 'memoryBytes', unit: 1 << 20 },
  '/BumpMetric': { amount: 'delta', usageField: '', unit: 1 }
} as const

export function resourceConsumer(process: ProgramContext, args: readonly string[]): ProgramHandlers {
  const metrics = new Map<string, number>()
  const used = { milliCpu: 0, memoryBytes: baselineBytes }
  process.reportUsage(used)
  const consumeFor = function* (add: (sign: 1 | -1) => void, seconds: number): Flow<void> {
    add(1)
    yield* sleep('cluster', seconds * 1000)
    add(-1)
  }
  return serveHttp(process, new GoFlags(args, 'port').number('port', 8080), ({ method, path, body }) => {
    const route = path.split('?', 1)[0] ?? ''
    if (route === '/metrics') {
      return textResponse(
        200,
        [...metrics]
          .map(([name, value]) => `# HELP ${name} info message.\n# TYPE ${name} gauge\n${name} ${value.toFixed(6)}\n`)
          .join('')
      )
    }
    if (method !== 'POST') return textResponse(400, 'bad request\n')
    if (!Object.hasOwn(routes, route)) return textResponse(404, `unknown function: ${route}\n`)
    const { amount, usageField, unit } = routes[route as keyof typeof routes]
    const parameters = { ...parseQuery(`?${decoder.decode(body)}`), ...parseQuery(path) }
    const names = [...(usageField === '' ? ['metric'] : []), amount, 'durationSec']
    const errorResponse = validateParameters(parameters, names)
    if (errorResponse !== undefined) return errorResponse
    const delta = Number(parameters[amount]) * unit
    const { metric = '' } = parameters
    const add = (sign: 1 | -1): void => {
      if (usageField === '') metrics.set(metric, (metrics.get(metric) ?? 0) + sign * delta)
      else used[usageField] += sign * delta
      process.reportUsage(used)
    }
    process.run(consumeFor(add, Number(parameters.durationSec)))
    return textResponse(200, [route.slice(1), ...names.map(name => `${parameters[name]} ${name}`), ''].join('\n'))
  })
}

/** Splits a request for load across the pods behind a Service. */
export function resourceConsumerController(process: ProgramContext, args: readonly string[]): ProgramHandlers {
  const flags = new GoFlags(args, 'port consumer-port consumer-service-name consumer-service-namespace')
  const host = `${flags.text('consumer-service-name', 'resource-consumer')}.${flags.text('consumer-service-namespace', 'default')}.svc.cluster.local`
  const port = flags.number('consumer-port', 8080)
  const sizes = {
    millicores: 'requestSizeMillicores',
    megabytes: 'requestSizeMegabytes',
    delta: 'requestSizeMetrics'
  } as const
  return serveHttp(process, flags.number('port', 8080), function* ({ method, path, body }): Flow<ProgramResponse> {
    const route = path.split('?', 1)[0] ?? ''
    if (method !== 'POST') return textResponse(400, 'bad request\n')
    if (!Object.hasOwn(routes, route)) return textResponse(404, 'unknown function\n')
    const { amount } = routes[route as keyof typeof routes]
    const parameters = { ...parseQuery(`?${decoder.decode(body)}`), ...parseQuery(path) }
    const errorResponse = validateParameters(parameters, [amount, 'durationSec', sizes[amount]])
    const size = Number(parameters[sizes[amount]])
    if (errorResponse !== undefined || size <= 0)
      return errorResponse ?? textResponse(400, 'incorrect function argument\n')
    let output = ''
    for (let remaining = Number(parameters[amount]); remaining > 0; remaining -= size) {
      const share = Math.min(remaining, size)
      const query = new Map(Object.entries({ ...parameters, [amount]: String(share) }))
      const form = [...query].map(([name, value]) => `${name}=${encodeURIComponent(value)}`).join('&')
      const response = yield* process.fetch({
        host,
        port,
        method: 'POST',
        path: `${route}?${form}`,
        headers: {},
        timeoutMs
      })
      output += response === undefined ? 'Failed to connect to consumer\n' : `Consumed ${share} ${amount}\n`
    }
    return textResponse(200, output)
  })
}
