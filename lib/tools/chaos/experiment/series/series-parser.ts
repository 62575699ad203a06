// Parses the field `series`, which maps names to what is recorded once a second.

import type { ConfigReader } from '../../../../kubernetes/object/index.js'
import { readCondition } from '../expected-condition.js'
import { type MetricQuery, type Series, seriesMax } from '../experiment.js'
import { isBounded, readRequiredText } from '../value-parsers.js'

const labelsMax = 10
const patternsMax = 20

export function readSeries(experiment: ConfigReader): Series[] {
  const all = experiment.map('series')
  if (all.names.length > seriesMax) all.fault('', `has ${all.names.length} entries; the limit is ${seriesMax}`)
  return all.names.slice(0, seriesMax).flatMap((name): Series[] => {
    const fields = all.map(name)
    if (name.trim() === '') fields.fault('', 'needs a name')
    if (!['metric', 'get', 'parts'].some(key => fields.names.includes(key))) {
      fields.fault('', 'needs `metric`, `get` or `parts`, such as { get: pods, condition: Ready }')
      return []
    }
    const source = fields.names.includes('metric') ? readMetricQuery(fields) : { condition: readCounted(fields) }
    fields.endWithChoices()
    return [{ path: fields.path, name, ...source }]
  })
}

function readCounted(fields: ConfigReader): ReturnType<typeof readCondition> {
  const condition = readCondition(fields)
  if (isBounded(condition.count)) fields.fault('', 'takes no bounds: to check a number, use `always`')
  return condition
}

function readMetricQuery(fields: ConfigReader): MetricQuery {
  const metric = readRequiredText(fields, 'metric', 'the name of a metric')
  if (!/^[\w:]*$/.test(metric)) fields.fault('metric', 'must be only a name: select its samples with `labels`')
  return {
    metric,
    parts: fields.text('parts'),
    labels: readLabels(fields.map('labels')),
    quantile: readQuantile(fields)
  }
}

function readLabels(fields: ConfigReader): MetricQuery['labels'] {
  if (fields.names.length > labelsMax) fields.fault('', `has ${fields.names.length} labels; the limit is ${labelsMax}`)
  return fields.names.slice(0, labelsMax).map(name => {
    const values = [fields.raw(name)].flat()
    const arePlain = values.every(value => ['string', 'number', 'boolean'].includes(typeof value))
    if (!arePlain || values.length === 0 || values.length > patternsMax)
      fields.fault(name, `must be a value such as LIST or 5*, or a list of up to ${patternsMax}`)
    return [name, values.map(String)]
  })
}

function readQuantile(fields: ConfigReader): number | undefined {
  const quantile = fields.raw('quantile')
  if (quantile === undefined || (typeof quantile === 'number' && quantile > 0 && quantile <= 1)) return quantile
  fields.fault('quantile', 'must be a number above 0 and up to 1, such as 0.99')
  return undefined
}
