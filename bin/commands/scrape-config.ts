// `kabuki scrape-config` prints the configuration with which Prometheus scrapes a running cluster.

import { formatYaml } from '../../lib/kubernetes/yaml/index.js'
import { writeData } from '../output.js'
import { type CommandOptions, callCluster } from './control-client.js'

export async function printScrapeConfig(options: CommandOptions): Promise<void> {
  const config = await callCluster<Record<string, never>>(options, 'scrapeConfig', {})
  writeData(options.output === 'json' ? `${JSON.stringify(config, null, 2)}\n` : formatYaml(config))
}
