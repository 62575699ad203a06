import { HostHarness } from '../threads/harness-for-actor-semantics.js'
import { runSemanticsSuite } from './semantics.js'

runSemanticsSuite('worker threads', () => HostHarness.start())
