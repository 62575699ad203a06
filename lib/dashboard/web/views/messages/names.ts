// Paints labels on the diagram's arrows where there is room.

import type { Chronicle } from '../../../cluster-history/index.js'
import { type Arrow, labelsOf, namesOf, type Topic } from '../../../views/index.js'
import { type Colours, endPx, footPx, type Ground, headPx, topicColour } from './ground.js'
import { endsOf, font, type Pen } from './painter.js'

/**
 * With more arrows than this, there is hardly any space for labels. The limit is lower during playback, when labels are
 * laid out on every frame.
 */
const namedMax = { still: 600, moving: 150 }
/** Labels of rarer topics are placed first. Within a topic, those closer to the displayed time come first. */
const precedence: Readonly<Record<Topic, number>> = { vote: 0, request: 1, watch: 2, loss: 3, log: 4 }
const answers = ['answer', 'failure', 'opened']
/** An empty reply is the least informative message, so it ranks last within its topic. */
const rankOf = ({ topic, message }: Arrow): number => precedence[topic] + (message.kind === 'answer' && message.text === '' ? 0.5 : 0)

export function paintNames(
  pen: Pen,
  ground: Ground,
  colours: Colours,
  all: readonly Arrow[],
  isStill: boolean,
  chronicle: Chronicle
): void {
  if (all.length > namedMax[isStill ? 'still' : 'moving']) return
  const arrows = all.toSorted((a, b) => rankOf(a) - rankOf(b) || b.message.atUs - a.message.atUs)
  Object.assign(pen, { font, textAlign: 'left', textBaseline: 'middle', lineWidth: 3, lineJoin: 'round', strokeStyle: colours.paper })
  const labels = labelsOf(
    arrows.map(arrow => ({
      ...endsOf(ground, arrow),
      names: namesOf(arrow.message, chronicle.message(arrow.message.cause)),
      isAnswer: answers.includes(arrow.message.kind)
    })),
    {
      box: { x1: 6, y1: headPx, x2: ground.width - endPx, y2: ground.height - footPx },
      ys: ground.ys,
      widthOf: text => pen.measureText(text).width
    }
  )
  for (const { at, text, x1, y1, x2, y2 } of labels) {
    const { topic } = arrows[at] as Arrow
    pen.save()
    pen.translate(x1, y1)
    pen.rotate(Math.atan2(y2 - y1, x2 - x1))
    pen.strokeText(text, 0, 0) // An outline in the background colour hides the lines behind the label.
    pen.fillStyle = topic === 'log' ? colours.soft : colours[topicColour[topic]]
    pen.fillText(text, 0, 0)
    pen.restore()
  }
}
