// Runs the benchmark scenarios one after the other, and prints each measurement next to its target.
//
// npm run bench -- [store api | --only store,api] [--long] [--against CHECKOUT] [--list]

import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { printResults } from './report.js'
import { compareWithTargets, type Scenario } from './scenario.js'

const scenarios: Readonly<Record<string, () => Promise<Scenario>>> = {
  start: async () => (await import('./startup-time.js')).start,
  nodes: async () => (await import('./thousand-nodes.js')).nodes,
  'hundred-nodes': async () => (await import('./thousand-nodes.js')).hundredNodes,
  why: async () => (await import('./why.js')).why,
  clock: async () => (await import('./clock-advance.js')).clock,
  envtest: async () => (await import('./envtest.js')).envtest,
  containers: async () => (await import('./runc-versus-containerd.js')).containers,
  'start-costs': async () => (await import('./container-start-costs.js')).startCosts,
  'faulty-volume': async () => (await import('./faulty-volume.js')).faultyVolume,
  'slow-link': async () => (await import('./slow-link.js')).slowLink,
  'slow-syncs': async () => (await import('./slow-syncs.js')).slowSyncs,
  rollout: async () => (await import('./rollout.js')).rollout,
  decisions: async () => (await import('./scheduler-decisions.js')).decisions,
  binding: async () => (await import('./pod-binding-rate.js')).binding,
  idle: async () => (await import('./idle-cluster-usage.js')).idle,
  'controller-threads': async () => (await import('./controller-threads.js')).controllerThreads,
  week: async () => (await import('./week-long-soak.js')).week,
  kills: async () => (await import('./memory-after-kills.js')).kills,
  definitions: async () => (await import('./crd-install.js')).definitions,
  simulator: async () => (await import('./simulator.js')).simulator,
  experiments: async () => (await import('./simulated-experiments.js')).experiments,
  'flood-rates': async () => (await import('./simulated-experiments.js')).floodRates,
  'experiment-heap': async () => (await import('./simulated-experiments.js')).experimentHeap,
  search: async () => (await import('./bug-search.js')).search,
  check: async () => (await import('./history-checker-speed.js')).check,
  explore: async () => (await import('./explore-overhead.js')).explore,
  operators: async () => (await import('./operators/operators.js')).operators,
  store: async () => (await import('./store.js')).store,
  'store-size': async () => (await import('./store-size.js')).storeSize,
  'full-store': async () => (await import('./full-store.js')).fullStore,
  trace: async () => (await import('./tracing-overhead.js')).trace,
  api: async () => (await import('./api.js')).api,
  'api-upstream': async () => (await import('./api-upstream.js')).apiUpstream,
  checkout: async () => (await import('./compare-checkouts.js')).checkout,
  versions: async () => (await import('./compare-checkouts.js')).versions,
  failover: async () => (await import('./failover.js')).failover,
  scenarios: async () => (await import('./standard-scenarios.js')).standardScenarios,
  workload: async () => (await import('./data-workload.js')).dataWorkload,
  outages: async () => (await import('./outages/outages.js')).outages,
  machines: async () => (await import('./multi-machine-cluster.js')).machines,
  elections: async () => (await import('./elections-under-load.js')).elections,
  'studies-upstream': async () => (await import('./studies-on-upstream.js')).studiesOnUpstream,
  prices: async () => (await import('./overload/overload.js')).measurePrices,
  overload: async () => (await import('./overload/overload.js')).overload,
  'overload-studies': async () => (await import('./overload/studies.js')).overloadStudies,
  growth: async () => (await import('./growth.js')).growth,
  'large-clusters': async () => (await import('./large-clusters.js')).largeClusters,
  exports: async () => (await import('./large-exports.js')).largeExports,
  'zone-outage': async () => (await import('./zone-outage.js')).zoneOutage,
  'election-time': async () => (await import('./election-time.js')).electionTime,
  starvation: async () => (await import('./cpu-starvation.js')).starvation
}
/** The wire benchmark is a separate program that measures its own baseline and prints its own report. */
const wireScript = fileURLToPath(new URL('./cross-thread-messages.js', import.meta.url))

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    only: { type: 'string' },
    long: { type: 'boolean', default: false },
    against: { type: 'string' },
    list: { type: 'boolean' }
  }
})
const requestedNames = [...positionals, ...(values.only?.split(',') ?? [])]
/** One of these needs a second checkout, and the other rewrites a source file. */
const onlyByName = ['checkout', 'prices']
const defaultNames =
  values.against === undefined
    ? ['wire', ...Object.keys(scenarios).filter(name => !onlyByName.includes(name))]
    : ['checkout']
const selectedNames = requestedNames.length > 0 ? requestedNames : defaultNames
const unknown = selectedNames.filter(name => name !== 'wire' && scenarios[name] === undefined)
if (unknown.length > 0)
  throw new Error(`no scenario is called ${unknown.join(', ')}; there are wire, ${Object.keys(scenarios).join(', ')}`)

for (const name of selectedNames) {
  if (name === 'wire') {
    console.log('\nwire: messages between threads')
    if (!values.list) spawnSync(process.execPath, [wireScript], { stdio: 'inherit' })
    continue
  }
  const scenario = await (scenarios[name] as () => Promise<Scenario>)()
  console.log(`\n${scenario.name}: ${scenario.description}`)
  if (values.list) continue
  if (scenario.liftsLimits === true)
    console.log('Rate limits are lifted: kabuki has --timing quick, and a peer has no client limits.')
  try {
    const measurements = await scenario.run({ long: values.long === true, against: values.against })
    printResults(
      scenario.name,
      measurements.map(measurement => compareWithTargets(scenario, measurement))
    )
  } catch (error) {
    process.exitCode = 1
    console.error(`${scenario.name} was not measured:`, error)
  }
}
process.exit()
