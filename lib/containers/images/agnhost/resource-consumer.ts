// Implements resource-consumer, which consumes CPU and memory on request and exposes custom metrics, and the controller
// that drives many consumers.
//
// It uses no host resources, and only changes the usage that its pod reports.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { Arguments } from '../arguments.js'
import type { Answer, Process, Running } from '../program.js'
import { answering, parametersOf, text } from '../web/answers.js'

const decoder = new TextDecoder()
const timeoutMs = 10_000
const given = (parameters: Readonly<Record<string, string>>, names: readonly string[]): Answer | undefined => {
  if (names.some(name => (parameters[name] ?? '') === '')) return text(400, 'not given function argument\n')
  const isWrong = names.some(name => name !== 'metric' && !Number.isFinite(Number(parameters[name])))
  return isWrong ? text(400, 'incorrect function argument\n') : undefined
}

const ownBytes = 4 << 20

/** For each route, the parameter that holds the amount, the usage field that it adds to, and its unit. */
const demands = {
  '/ConsumeCPU': { amount: 'millicores', counts: 'milliCpu', unit: 1 },
  '/ConsumeMem': { amount: 'megabytes', counts: 'memoryBytes', unit: 1 << 20 },
  '/BumpMetric': { amount: 'delta', counts: '', unit: 1 }
} as const

export function resourceConsumer(process: Process, args: readonly string[]): Running {
  const metrics = new Map<string, number>()
  const used = { milliCpu: 0, memoryBytes: ownBytes }
  process.uses(used)
  const change = function* (add: (sign: 1 | -1) => void, seconds: number): Flow<void> {
    add(1)
    yield* sleep('cluster', seconds * 1000)
    add(-1)
  }
  return answering(process, new Arguments(args, 'port').number('port', 8080), ({ method, path, body }) => {
    const route = path.split('?', 1)[0] ?? ''
    if (route === '/metrics') {
      return text(
        200,
        [...metrics].map(([name, value]) => `# HELP ${name} info message.\n# TYPE ${name} gauge\n${name} ${value.toFixed(6)}\n`).join('')
      )
    }
    if (method !== 'POST') return text(400, 'bad request\n')
    if (!Object.hasOwn(demands, route)) return text(404, `unknown function: ${route}\n`)
    const { amount, counts, unit } = demands[route as keyof typeof demands]
    const parameters = { ...parametersOf(`?${decoder.decode(body)}`), ...parametersOf(path) }
    const names = [...(counts === '' ? ['metric'] : []), amount, 'durationSec']
    const fault = given(parameters, names)
    if (fault !== undefined) return fault
    const by = Number(parameters[amount]) * unit
    const { metric = '' } = parameters
    const add = (sign: 1 | -1): void => {
      if (counts === '') metrics.set(metric, (metrics.get(metric) ?? 0) + sign * by)
      else used[counts] += sign * by
      process.uses(used)
    }
    process.run(change(add, Number(parameters.durationSec)))
    return text(200, [route.slice(1), ...names.map(name => `${parameters[name]} ${name}`), ''].join('\n'))
  })
}

/** Splits a request for load across the pods behind a Service. */
export function resourceConsumerController(process: Process, args: readonly string[]): Running {
  const flags = new Arguments(args, 'port consumer-port consumer-service-name consumer-service-namespace')
  const host = `${flags.text('consumer-service-name', 'resource-consumer')}.${flags.text('consumer-service-namespace', 'default')}.svc.cluster.local`
  const port = flags.number('consumer-port', 8080)
  const sizes = { millicores: 'requestSizeMillicores', megabytes: 'requestSizeMegabytes', delta: 'requestSizeMetrics' } as const
  return answering(process, flags.number('port', 8080), function* ({ method, path, body }): Flow<Answer> {
    const route = path.split('?', 1)[0] ?? ''
    if (method !== 'POST') return text(400, 'bad request\n')
    if (!Object.hasOwn(demands, route)) return text(404, 'unknown function\n')
    const { amount } = demands[route as keyof typeof demands]
    const parameters = { ...parametersOf(`?${decoder.decode(body)}`), ...parametersOf(path) }
    const fault = given(parameters, [amount, 'durationSec', sizes[amount]])
    const size = Number(parameters[sizes[amount]])
    if (fault !== undefined || size <= 0) return fault ?? text(400, 'incorrect function argument\n')
    let said = ''
    for (let left = Number(parameters[amount]); left > 0; left -= size) {
      const part = Math.min(left, size)
      const query = new Map(Object.entries({ ...parameters, [amount]: String(part) }))
      const form = [...query].map(([name, value]) => `${name}=${encodeURIComponent(value)}`).join('&')
      const answer = yield* process.fetch({ host, port, method: 'POST', path: `${route}?${form}`, headers: {}, timeoutMs })
      said += answer === undefined ? 'Failed to connect to consumer\n' : `Consumed ${part} ${amount}\n`
    }
    return text(200, said)
  })
}
