// Paints labels on the diagram's arrows where there is room.

import type { ClusterHistory } from '../../../../../observability/history/cluster/index.js'
import { type Arrow, type MessageTopic, messageLabelsOf, placeLabels } from '../../../views/index.js'
import { type Colours, type DiagramGeometry, footerPx, headerPx, rightMarginPx, topicColour } from './geometry.js'
import { arrowSegment, type CanvasContext, font } from './painter.js'

/**
 * With more arrows than this, there is hardly any space for labels. The limit is lower during playback, when labels are
 * laid out on every frame.
 */
const labelledArrowsMax = { still: 600, moving: 150 }
/** Labels of rarer topics are placed first. Within a topic, those closer to the displayed time come first. */
const precedence: Readonly<Record<MessageTopic, number>> = { vote: 0, request: 1, watch: 2, loss: 3, log: 4 }
const replyKinds = ['answer', 'failure', 'opened']
/** An empty reply is the least informative message, so it ranks last within its topic. */
const rankOf = ({ topic, message }: Arrow): number =>
  precedence[topic] + (message.kind === 'answer' && message.text === '' ? 0.5 : 0)

export function paintArrowLabels(
  context: CanvasContext,
  geometry: DiagramGeometry,
  colours: Colours,
  all: readonly Arrow[],
  isPaused: boolean,
  history: ClusterHistory
): void {
  if (all.length > labelledArrowsMax[isPaused ? 'still' : 'moving']) return
  const arrows = all.toSorted((a, b) => rankOf(a) - rankOf(b) || b.message.atUs - a.message.atUs)
  Object.assign(context, {
    font,
    textAlign: 'left',
    textBaseline: 'middle',
    lineWidth: 3,
    lineJoin: 'round',
    strokeStyle: colours.paper
  })
  const labels = placeLabels(
    arrows.map(arrow => ({
      ...arrowSegment(geometry, arrow),
      names: messageLabelsOf(arrow.message, history.message(arrow.message.cause)),
      isResponse: replyKinds.includes(arrow.message.kind)
    })),
    {
      box: { x1: 6, y1: headerPx, x2: geometry.width - rightMarginPx, y2: geometry.height - footerPx },
      ys: geometry.ys,
      widthOf: text => context.measureText(text).width
    }
  )
  for (const { at, text, x1, y1, x2, y2 } of labels) {
    const { topic } = arrows[at] as Arrow
    context.save()
    context.translate(x1, y1)
    context.rotate(Math.atan2(y2 - y1, x2 - x1))
    context.strokeText(text, 0, 0) // An outline in the background colour hides the lines behind the label.
    context.fillStyle = topic === 'log' ? colours.soft : colours[topicColour[topic]]
    context.fillText(text, 0, 0)
    context.restore()
  }
}
