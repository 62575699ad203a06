// worker-main: a worker thread whose roster is a module named by whoever started it. The product's threads are made by build/bundle.ts.

import { workerData } from 'node:worker_threads'
import type { WorkerSetup } from '../runtime/threads/index.js'
import { runClusterWorker } from './host.js'

runClusterWorker(import((workerData as WorkerSetup).rosterUrl))
