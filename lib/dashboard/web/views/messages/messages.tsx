// The Messages view: a lane for each actor and an arrow for each message, with time running to the right. The user can follow one message.
// A user's system can also be shown as a sequence diagram.

import { signal, useSignal } from '@preact/signals'
import { useEffect, useMemo } from 'preact/hooks'
import { counted } from '../../../../runtime/std/index.js'
import { type Chain, chainOf, duration, type Topic, topics } from '../../../views/index.js'
import { useCalm } from '../../calm.js'
import type { Play } from '../../play.js'
import { loadStyle } from '../../style-sheet.js'
import { Violation } from '../../verdict.js'
import type { SequenceDiagram } from '../sequence/sequence.js'
import type { View } from '../view.js'
import { ChainPanel } from './chain.js'
import { Drawing } from './drawing.js'
import { type Count, Field } from './field.js'
import { MessageList } from './list.js'
import type { Pointed } from './sight.js'
import { fit, spanOf } from './time.js'
import { MessageTools, SpacingChoice } from './tools.js'

/** Only a user's system needs the sequence diagram, so it is loaded lazily. Until then, the time diagram stands in for it. */
const sequence = signal<typeof SequenceDiagram | undefined>(undefined)

async function loadSequence(): Promise<void> {
  sequence.value ??= (await Promise.all([import('../sequence/sequence.js'), loadStyle('sequence.css')]))[0].SequenceDiagram
}

function Messages({ play }: { readonly play: Play }) {
  const { value: Diagram } = sequence
  useEffect(() => {
    if (play.source.isSystem !== true) return
    loadSequence().catch(() => {
      play.spacing.value = 'time'
      play.notice.value = { text: 'The sequence diagram could not be loaded. Reload the page.', isBad: true }
    })
  }, [play.spacing.value])
  if (play.spacing.value === 'time' || Diagram === undefined) return <TimeDiagram play={play} />
  return (
    <Diagram play={play} Violation={Violation}>
      <SpacingChoice play={play} />
    </Diagram>
  )
}

function TimeDiagram({ play }: { readonly play: Play }) {
  const drawing = useMemo(() => new Drawing(play.chronicle), [play])
  const wishes = { topics: useSignal<ReadonlySet<Topic>>(new Set(topics)), text: useSignal(''), isAlone: useSignal(false) }
  const seen = useSignal<Count>({ count: 0, isMany: false })
  const pointed: Pointed = useSignal(undefined)
  const chain = useCalm(
    () => [play.selection.value, play.changes.value],
    () => followed(play)
  ).value
  const chosen = play.selection.value
  const hasParty = wishes.isAlone.value && (chosen?.what === 'actor' || chosen?.what === 'machine')
  const wish = { topics: wishes.topics.value, text: wishes.text.value, party: hasParty ? chosen?.name : undefined }
  const { count, isMany } = seen.value
  const { fromUs, toUs } = spanOf(play)
  return (
    <div class={chain === undefined ? 'messages' : 'messages has-chain'}>
      <MessageTools play={play} wishes={wishes} lacking={count === 0 && (wish.text !== '' || hasParty) ? wish : undefined} />
      <Field play={play} drawing={drawing} wish={wish} chain={chain} seen={seen} pointed={pointed} />
      {chain !== undefined && <ChainPanel play={play} chain={chain} pointed={pointed} onFit={(...ends) => fit(play, ...ends)} />}
      <MessageList play={play} wish={wish}>
        {counted(count, 'message')} in {duration(toUs - fromUs)}
        {isMany && ': each stroke combines many messages; click to zoom in'}
        {!isMany && count > 0 && '; idle actors are hidden'}
      </MessageList>
    </div>
  )
}

function followed(play: Play): Chain | undefined {
  const chosen = play.selection.value
  return chosen?.what === 'message' ? chainOf(play.chronicle, Number(chosen.name)) : undefined
}

export const messages: View = { name: 'messages', title: 'Messages', Component: Messages }
