// Converts the chains of causes in a cluster's history to OpenTelemetry traces.

export { formatOtlp } from './spans.js'
