import { HostHarness } from '../threads/host-harness.js'
import { runSemanticsSuite } from './semantics.js'

runSemanticsSuite('worker threads', () => HostHarness.start())
