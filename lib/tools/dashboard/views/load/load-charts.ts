// Assembles the charts of the Load view, and the marks of the user's actions.

import type { ClusterHistory, EventRecord } from '../../../../observability/history/cluster/index.js'
import { eventsWithAdvances } from '../clock-advances.js'
import { gapsIn } from '../messages/diagram.js'
import { type Chart, TimeBuckets } from './chart.js'
import { latencyCharts } from './latency-charts.js'
import { threadCharts } from './thread-charts.js'
import { throughputChart } from './throughput-chart.js'

export interface ChartMarker {
  readonly atUs: number
  readonly text: string
  readonly isHarm: boolean
}

export interface LoadCharts {
  readonly fromUs: number
  readonly toUs: number
  readonly charts: readonly Chart[]
  readonly marks: readonly ChartMarker[]
}

const marksMax = 60

export function buildLoadCharts(history: ClusterHistory, fromUs: number, toUs: number): LoadCharts {
  const buckets = new TimeBuckets(fromUs, toUs)
  const messages = history.messagesBetween(fromUs, toUs)
  const gaps = gapsIn(history.gaps, { fromUs, toUs })
  const charts = [
    throughputChart(messages, gaps, buckets),
    ...latencyCharts(history, messages, gaps, buckets),
    ...threadCharts(history, buckets)
  ]
  return { fromUs, toUs, charts, marks: marksOf(eventsWithAdvances(history, fromUs, toUs)) }
}

function marksOf(events: readonly EventRecord[]): ChartMarker[] {
  const marks = events.flatMap((event): ChartMarker[] => {
    if (event.what === 'deed') return [{ atUs: event.atUs, text: event.text, isHarm: event.isHarm }]
    if (event.what === 'verdict') return [{ atUs: event.atUs, text: event.guarantee, isHarm: true }]
    return []
  })
  return marks.slice(-marksMax)
}
