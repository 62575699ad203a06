// Tests the text and placement of the labels on message arrows.

import t from 'tap'
import { summarizeMessage } from '../../../../../lib/runtime/trace/index.js'
import { distanceTo, messageLabelsOf, placeLabels } from '../../../../../lib/tools/dashboard/views/index.js'
import { message, raft } from './message-builders.js'

t.test('a message has a list of labels from longest to shortest', async t => {
  const cases = [
    [
      raft('a/store', 'b/store', 'vote term 3 lastIndex 9 lastTerm 2'),
      ['vote for me in term 3?', 'vote for me?', 'vote?']
    ],
    [raft('a/store', 'b/store', 'append term 3 prevIndex 32 entries 1'), ['entry 33']],
    [raft('a/store', 'b/store', ''), ['log']],
    [
      { kind: 'ask', type: 'request', text: 'PATCH /api/v1/nodes/a/status' },
      ['patch nodes/status', 'patch nodes', 'patch']
    ],
    [{ kind: 'answer', type: '', text: 'status 409, body 345 bytes' }, ['409']],
    [{ kind: 'failure', type: '', text: 'code held, definite true, detail by a' }, ['rejected: held', 'rejected']],
    [
      { kind: 'tell', type: 'write', text: 'value 1, token 2' },
      ['write: value 1, token 2', 'write: value 1…', 'write']
    ],
    [{ kind: 'ask', type: 'prepare', text: 'x'.repeat(99) }, ['prepare']],
    [{ kind: 'tell', type: 'y'.repeat(99), text: '' }, [`${'y'.repeat(33)}…`]]
  ]
  for (const [fields, names] of cases) t.strictSame(messageLabelsOf(message('a/x', 'b/y', fields)), names)
})

t.test('the label of a list response has the name of its request and the item count', async t => {
  const request = message('b/y', 'a/x', { kind: 'ask', type: 'listeners', text: '' })
  const cases = [
    [summarizeMessage([{}, {}, {}]), request, ['listeners: 3 items', 'listeners']],
    ['3 of them', request, ['listeners: 3 items', 'listeners']],
    [summarizeMessage([]), request, ['listeners: 0 items', 'listeners']],
    ['3 items', undefined, ['response: 3 items', 'response']]
  ]
  for (const [text, cause, names] of cases)
    t.strictSame(messageLabelsOf(message('a/x', 'b/y', { kind: 'answer', type: '', text }), cause), names)
})

const area = { box: { x1: 0, y1: 0, x2: 400, y2: 200 }, ys: [0, 200], widthOf: text => text.length * 6 }
const downArrow = (x, names, overrides = {}) => ({
  x1: x,
  y1: 0,
  x2: x,
  y2: 200,
  names,
  isResponse: false,
  ...overrides
})

t.test('request labels go left of the arrow, response labels go right, and crowded labels run along it', async t => {
  const [requestLabel, responseLabel] = placeLabels(
    [downArrow(200, ['acquire']), downArrow(201, ['token 1'], { y1: 200, y2: 0, isResponse: true })],
    area
  )
  t.strictSame([requestLabel.text, responseLabel.text], ['acquire ↓', 'token 1 ↑'])
  t.ok(requestLabel.x2 < 200 && responseLabel.x1 > 201)
  t.strictSame([requestLabel.y1, requestLabel.y2, responseLabel.y1, responseLabel.y2], [100, 100, 100, 100])
  const [between] = placeLabels([downArrow(200, ['prepare']), downArrow(175, []), downArrow(225, [])], area)
  t.equal(between.x1, between.x2)
})

t.test('an arrow with little space gets a shorter label or none', async t => {
  const textsAt = (gap, y2) =>
    placeLabels(
      [downArrow(200, ['vote for me in term 3?', 'vote?'], { y2 }), downArrow(200 - gap, []), downArrow(200 + gap, [])],
      area
    )
  t.hasStrict(textsAt(25, 200), [{ text: 'vote for me in term 3?' }])
  t.hasStrict(textsAt(25, 60), [{ text: 'vote?' }])
  t.strictSame(textsAt(10, 200), [])
})

t.test('no label leaves the diagram or touches an arrow or another label', async t => {
  const arrows = Array.from({ length: 14 }, (_, index) =>
    downArrow((index * 97) % 380, ['a longer name', 'short'], {
      x2: ((index * 97) % 380) + (index % 4) * 9,
      y1: (index % 3) * 100,
      y2: ((index + 1) % 3) * 100
    })
  )
  const labels = placeLabels(arrows, area)
  const pointsOf = ({ x1, y1, x2, y2 }) =>
    Array.from({ length: 21 }, (_, index) => [x1 + ((x2 - x1) * index) / 20, y1 + ((y2 - y1) * index) / 20])
  const isClear = label =>
    pointsOf(label).every(
      ([x, y]) =>
        Math.min(x, y, 400 - x, 200 - y) >= 0 &&
        arrows.every(arrow => distanceTo(arrow, x, y) >= 3) &&
        labels.every(other => other === label || distanceTo(other, x, y) >= 12)
    )
  t.ok(labels.length > 7, `more than 7 labels are placed (got ${labels.length})`)
  t.ok(labels.every(isClear))
})
