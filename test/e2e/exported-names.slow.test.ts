// Tests that every type and value exported by a past release still compiles against the package's type declarations,
// both from an ES module and from CommonJS.

import t from 'tap'
import { tsc } from '../../build/paths.js'
import * as kabuki from '../../lib/index.js'
import * as actors from '../../lib/tools/user-actors/entry-point/index.js'
import { run } from './cli-cluster-harness.js'

const modules = { kabuki, 'kabuki/actors': actors }

/**
 * The exports that each release added. Never remove a name from this list. A class is listed as both a value and a
 * type, and a generic type is listed with type arguments.
 */
const releases = [
  {
    release: 'fcfb5f8',
    module: 'kabuki',
    values: `Chaos ClusterClock Codec Journal NotRunning Runtime callControl canListen claimAddresses claimDataDir controlSocketPath ensurePki
      freePort noFaults nodeAddress podCidr readFacts resumeClusterMs runWorker scaleMax serveControl serviceCidr syncedBytes undoUnsynced
      writeFacts writeKubeconfig`,
    types: `Chaos ChaosOptions ClaimedAddresses ClusterClock ClusterFacts Codec ControlRequest Journal KillOptions NetworkFaults NotRunning Pki
      RosterModule Runtime RuntimeOptions ThreadReport ThreadStatus`
  },
  {
    release: 'f9b3146d',
    module: 'kabuki',
    values:
      'ApiError Client certifyServer claimFreePort claimPort holdDataDir launchEnv launchOptions launchText startCluster',
    types: `ApiError CheckOptions ClaimedPort Client KubernetesObject ListOptions Moment ObjectReference Promised RunningCluster SchedulerPlugin
      StartOptions Verdict Violation`
  },
  {
    release: '9facf667',
    module: 'kabuki',
    values: 'explore markFileOf marksFolder readMark',
    types: `ChaosParams ExecAnswer ExploreOptions ExploreReport ExploreStep Fault FaultList FaultRecord HistoryEntry HistoryOptions Injected
      NodeOptions Program ResetOptions RuleHandle RunOptions SettledOptions WatchEvent WatchOptions`
  },
  {
    release: '9facf667',
    module: 'kabuki/actors',
    values: 'ask defineController defineSystem doubt record refuse sleep start',
    types:
      'Actor<object> Address<object> Client Context<object> Controller Facts Flow KubernetesObject Outcome<number> Refusal System'
  },
  { release: '45ac9b6c', module: 'kabuki/actors', values: 'until', types: '' }
] as const

const splitNames = (text: string): string[] => text.match(/\S+/g) ?? []

const generateProgram = ({
  module,
  values,
  types
}: (typeof releases)[number]): string => `import * as it from '${module}'
  export const values = [${splitNames(values).map(name => `it.${name}`)}]
  export type Types = [${splitNames(types).map(name => `it.${name}`)}]`

/** A program that uses the runtime through the API of the first two releases. */
const earlyProgram = `import { Chaos, type ChaosOptions, Runtime } from 'kabuki'
  export async function main(): Promise<unknown[]> {
    const runtime: Runtime = await Runtime.start({ rosterUrl: '' })
    const options: ChaosOptions = { runtime, machines: ['a'], supervisorOf: name => name, components: new Map([['a/one', 'a/one']]) }
    const said: string = await new Chaos(options).kill('a', { stayDown: true })
    const isResumed: boolean = await runtime.resumeActor('a/one')
    const names: string[] = [...runtime.threadsOf('a'), ...runtime.actorsIn('a/one'), ...runtime.lodgersOf('a')]
    return [said, isResumed, names, runtime.hasThread('a/one'), runtime.restartsOf('a/one'), runtime.wipe('a')]
  }`

t.test('a program that uses every released export compiles', async t => {
  const programs = [...releases.map(generateProgram), earlyProgram]
  const files = Object.fromEntries(
    programs.flatMap((text, at) => ['mts', 'cts'].map(extension => [`program-${at}.${extension}`, text]))
  )
  const compilerOptions = {
    module: 'nodenext',
    lib: ['es2023', 'esnext.disposable'],
    strict: true,
    noEmit: true,
    skipLibCheck: true
  }
  // The folder is inside the package, so importing the package by name resolves to its own exports.
  const folder = t.testdir({
    ...files,
    'tsconfig.json': JSON.stringify({
      compilerOptions: { ...compilerOptions, types: ['node'] },
      files: Object.keys(files)
    })
  })
  t.hasStrict(await run(process.execPath, [tsc, '-p', folder], {}), { stdout: '', code: 0 })
})

t.test('every released value is still exported at run time', async t => {
  for (const { release, module, values } of releases) {
    const missing = splitNames(values).filter(name => !(name in modules[module]))
    t.strictSame(missing, [], `${module} exports all values of release ${release}`)
  }
})

t.test('the Chaos constructor accepts the options of the first releases', async t => {
  const runtime = await kabuki.Runtime.start({ rosterUrl: new URL('../../bundle/roster.js', import.meta.url).href })
  t.teardown(() => runtime.stop())
  const options: kabuki.ChaosOptions = {
    runtime,
    machines: ['a'],
    supervisorOf: name => name,
    components: new Map([['a/one', 'a/main']])
  }
  const chaos = new kabuki.Chaos(options)
  t.teardown(() => chaos.stop())
  await chaos.kill('a', { stayDown: true })
  t.ok(chaos.isHeld('a/one'))
})
