// The models behind the dashboard's views, as pure functions of the cluster history. The code that draws them is in `web`.

export type { Problem } from '../../kubernetes/health/index.js'
export { Aftermath, type FaultAccount, isSettled } from './faults/aftermath.js'
export { leadersAt } from './leaders.js'
export { amount, type Chart, loadOf, type Mark } from './load/load.js'
export { type Acquaintance, acquaint, fieldsInWords } from './messages/acquaintance.js'
export { type Chain, chainOf } from './messages/chain.js'
export {
  type Arrow,
  arrowsOf,
  gapsIn,
  nearest,
  type Phase,
  type Places,
  phasesOf,
  placesOf,
  type Span,
  type Stroke,
  speakerOf,
  strokesOf,
  struckIn,
  talkIn,
  ticksIn,
  tickText,
  type Wish,
  wisher
} from './messages/diagram.js'
export { distanceTo, labelsOf, type Segment } from './messages/labels.js'
export { type Lane, lanesOf, othersInWords, othersKey, sharersInWords, type Talk } from './messages/lanes.js'
export { namesOf } from './messages/message-names.js'
export { saying, type Topic, topicOf, topics } from './messages/message-words.js'
export { makerOf } from './messages/revisions.js'
export { type Step, stepsOf } from './messages/steps.js'
export { type Answered, waitsOf } from './messages/waits.js'
export { actorIn, brief, byNumber, duration, isOutside, listed, machineOf, momentText, spoken } from './naming.js'
export { type Container, containersOf, refusalIn, shellEndIn } from './objects/containers.js'
export { differences } from './objects/differences.js'
export { type LogLine, LogLines, logLinesMax } from './objects/log-lines.js'
export { countsOf, type Grouping, type Row, rowsOf, scopes, type Wanted } from './objects/object-rows.js'
export { Objects } from './objects/objects.js'
export { agoUs, conditionsOf, historyOf, isWhole, statedOf, traitsOf } from './objects/portrait.js'
export { yamlOf } from './objects/yaml.js'
export { type Ballot, type Campaign, campaignsIn, type Round } from './raft/election.js'
export { memberName } from './raft/raft-members.js'
export { captionOf, type RaftStep, stepAt, stepBeside } from './raft/raft-steps.js'
export { type Ring, type RingMember, type RingMessage, ringAt } from './raft/ring.js'
export { firstStopUs, type TourOffer, type TourProgress, type TourStop, tourAt } from './raft/tour.js'
export { type Account, accountOf, type Candidate, lastScheduled, type PluginResult, type PluginRow } from './scheduling/scheduling.js'
export { countsIn } from './sequence/folding.js'
export type { ActorRow, FoldRow, MessageRow, SequenceRow } from './sequence/rows.js'
export { type Sequence, type SequenceOptions, sequenceOf } from './sequence/sequence.js'
export { isClients } from './short-names.js'
export { isRemarkable, isUnserved, type Machine, type Part, type Pod, podsInWords, stageAt } from './stage.js'
export { isOfRuntime, isOwn, verdictAt } from './story/own-actors.js'
export { healthOf, problemsAt, quorum, troubleOf } from './story/problems.js'
export type { Sentence } from './story/sentences.js'
export { Story } from './story/story.js'
export { currentAt, marksIn, sentenceBeside, snapped, type TimeWindow, windowWith } from './story/time-marks.js'
export { isStuck, type Watched, type Watcher, watchesAt } from './watches/watches.js'
