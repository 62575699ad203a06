// The models behind the dashboard's views, as pure functions of the cluster history. The code that draws them is in
// `web`.

export type { Problem } from '../../../kubernetes/health/index.js'
export {
  type ActiveFault,
  activeFaultsAt,
  affectsTarget,
  canBeFlooded,
  faultsByObject,
  podFaultProblems,
  serviceTargetOf
} from './active-faults.js'
export { eventsWithAdvances, TimelineAxis, withAdvances } from './clock-advances.js'
export { describeDecisiveStep, describeExperimentResult, timeOfChange } from './experiment-result.js'
export { suggestTargets } from './fault-targets.js'
export { compareNatural, formatMoment, formatRecordedCount, formatSecond, formatThousands } from './formatting.js'
export { slotWidthsOf } from './label-slots.js'
export { type Chart, formatChartValue } from './load/chart.js'
export { buildLoadCharts, type ChartMarker } from './load/load-charts.js'
export {
  type ComponentView,
  formatPodCounts,
  type MachineView,
  machineListAt,
  needsAttention,
  type PodView
} from './machine-list.js'
export { type ActorSummary, currentFactsOf, formatFields, summarizeActor } from './messages/actor-summary.js'
export { distanceTo, placeLabels, type Segment } from './messages/arrow-label-layout.js'
export { type CausalChain, causalChainOf } from './messages/causal-chain.js'
export { type ChainStep, summarizeChain } from './messages/causal-chain-summary.js'
export {
  type ActorPhase,
  type Arrow,
  arrowsOf,
  compileMessageFilter,
  countMessagesByActor,
  disruptedActorsIn,
  findNearestMessage,
  formatTick,
  gapsIn,
  hasAllMessages,
  indexLanes,
  type LaneIndexes,
  type MessageFilter,
  participantOf,
  phasesOf,
  type Stroke,
  strokesOf,
  type TimeSpan,
  ticksIn
} from './messages/diagram.js'
export {
  assignLanes,
  formatOthersLane,
  formatSharedLane,
  type Lane,
  type MessageCounts,
  othersKey
} from './messages/lanes.js'
export { breakDownLatency, type LatencyBreakdown } from './messages/latency-breakdown.js'
export { describeMessage, type MessageTopic, topicOf, topics } from './messages/message-descriptions.js'
export { messageLabelsOf } from './messages/message-labels.js'
export { findCreatingRequest } from './messages/message-revision-links.js'
export { lastBurstOf, type MessageHighlight, messagesOfStep, messagesOfSteps } from './messages/step-messages.js'
export { groupedProblemsAt, groupNodes } from './node-groups.js'
export { nodeWaitAt } from './node-waits.js'
export { type ContainerView, containersOf, describeShellExit, parseErrorMessage } from './objects/containers.js'
export { diffObjects } from './objects/differences.js'
export { type LogLine, LogLines, logLinesMax } from './objects/log-lines.js'
export {
  agoUs,
  changeHistoryOf,
  conditionsOf,
  detailFieldsOf,
  isUnredacted,
  toManifest
} from './objects/object-details.js'
export { ObjectIndex } from './objects/object-index.js'
export {
  buildObjectRows,
  type Grouping,
  healthCountsOf,
  namespaceScopes,
  type ObjectRow,
  type ObjectRowOptions
} from './objects/object-rows.js'
export { yamlOf } from './objects/yaml.js'
export { overloadedPodsAt, overloadsByObject } from './overloaded-pods.js'
export {
  callPaths,
  describeFailure,
  failuresAt,
  nextFailureUs,
  type ProbeRow,
  probeRowsOf,
  snapToFailure
} from './probe-calls.js'
export { type Ballot, type Campaign, findCampaigns, type VotingRound } from './raft/election.js'
export { captionOf, findAdjacentStep, type RaftStep, stepAt } from './raft/explained-raft-steps.js'
export { memberName } from './raft/raft-members.js'
export { type Ring, type RingMember, type RingMessage, ringAt } from './raft/ring-diagram-model.js'
export { firstStopUs, type TourButton, type TourProgress, type TourStop, tourAt } from './raft/tour.js'
export { replaceTimesOfDay, withoutCommands } from './recorded-text.js'
export {
  type CandidateNode,
  explainScheduling,
  type PluginResult,
  type PluginRow,
  recentlyScheduledPods,
  type SchedulingReport
} from './scheduling/scheduling.js'
export { countFoldedMessages } from './sequence/folding.js'
export type { ActorRow, FoldRow, MessageRow, SequenceRow } from './sequence/rows.js'
export { buildSequence, type Sequence, type SequenceOptions } from './sequence/sequence.js'
export { isClientPort } from './shorten-actor-names.js'
export {
  currentSentenceIndex,
  findAdjacentSentence,
  markPaths,
  snapToMark,
  type TimeWindow,
  windowContaining
} from './timeline-marks.js'
export { activityOf } from './watches/actor-activity.js'
export type { FanOutLayout, Hop, Picture, PictureRow } from './watches/picture.js'
export type { RowState } from './watches/sentences.js'
export { Watches } from './watches/watches.js'
export type { Write, WriteId } from './watches/writes.js'
