// views: what the page says of a chronicle: pure, so that a table can test it. How it is drawn stands in `web`.

export type { Problem } from '../../kubernetes/health/index.js'
export { type Acquaintance, acquaint, fieldsInWords } from './acquaintance.js'
export { Aftermath, type FaultAccount, isSettled } from './aftermath.js'
export { type Chain, chainOf } from './chain.js'
export { type Container, containersOf, refusalIn, shellEndIn } from './containers.js'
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
} from './diagram.js'
export { differences } from './differences.js'
export { type Ballot, type Campaign, campaignsIn, type Round } from './election.js'
export { distanceTo, labelsOf, type Segment } from './labels.js'
export { type Lane, lanesOf, othersInWords, othersKey, type Talk } from './lanes.js'
export { leadersAt } from './leaders.js'
export { amount, type Chart, loadOf, type Mark } from './load.js'
export { type LogLine, LogLines, logLinesMax } from './log-lines.js'
export { namesOf } from './message-names.js'
export { saying, type Topic, topicOf, topics } from './message-words.js'
export { actorIn, brief, byNumber, counted, duration, isOutside, listed, machineOf, momentText, spoken } from './naming.js'
export { countsOf, type Grouping, type Row, rowsOf, scopes, type Wanted } from './object-rows.js'
export { Objects } from './objects.js'
export { isOfRuntime, isOwn, verdictAt } from './own-actors.js'
export { agoUs, conditionsOf, historyOf, isWhole, statedOf, traitsOf } from './portrait.js'
export { healthOf, problemsAt, quorum, troubleOf } from './problems.js'
export { memberName } from './raft-members.js'
export { type RaftStep, stepAt, stepBeside } from './raft-steps.js'
export { makerOf } from './revisions.js'
export { type Ring, type RingMember, type RingMessage, ringAt } from './ring.js'
export { type Account, accountOf, type Candidate, lastScheduled, type PluginResult, type PluginRow } from './scheduling.js'
export type { Sentence } from './sentences.js'
export { isClients } from './short-names.js'
export { isRemarkable, isUnserved, type Machine, type Part, type Pod, podsInWords, stageAt } from './stage.js'
export { type Step, stepsOf } from './steps.js'
export { Story } from './story.js'
export { currentAt, marksIn, sentenceBeside, snapped, type TimeWindow, windowWith } from './time-marks.js'
export { firstStopUs, type TourOffer, type TourProgress, type TourStop, tourAt } from './tour.js'
export { type Answered, waitsOf } from './waits.js'
export { isStuck, type Watched, type Watcher, watchesAt } from './watches.js'
export { yamlOf } from './yaml.js'
