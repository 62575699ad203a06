// Introduction: the first minute of the playground. Whoever has closed it once does not see it again.

import { useState } from 'preact/hooks'
import { lessonAt, machineOf, type Offer, type Progress } from '../views/index.js'
import { useCalm } from './calm.js'
import { examples } from './examples.js'
import { keep, kept } from './memory.js'
import type { Play } from './play.js'

const place = 'introduction'
/** A link to a moment is for somebody who wants to see that moment. */
const isMeant = (play: Play): boolean =>
  play.source.kind === 'playground' && play.source.isSystem !== true && !/[#&](at|deeds)=/.test(location.hash) && kept(place) === undefined

export function Introduction({ play }: { readonly play: Play }) {
  const [isOpen, setOpen] = useState(() => isMeant(play))
  return isOpen ? (
    <Lessons
      play={play}
      close={() => {
        keep(place, 'seen')
        setOpen(false)
      }}
    />
  ) : null
}

function Lessons({ play, close }: { readonly play: Play; readonly close: () => void }) {
  const [progress, setProgress] = useState<Progress>({})
  useCalm(
    () => play.changes.value,
    () => play.chronicle.changes
  ).value
  const { text, offer, pointsAt } = lessonAt(play.chronicle, play.chronicle.untilUs, progress)
  const accept = (accepted: Offer): void => {
    switch (accepted.what) {
      case 'cut':
        setProgress({ fallen: accepted.address })
        return void play.perform({ action: 'kill', targets: [machineOf(accepted.address)], power: true })
      case 'next':
        return setProgress({ ...progress, isRead: true })
      case 'write':
        play.draft.value = examples[0]?.text ?? ''
        play.setSpeed(1) // The machine that fell is back before one has read it; in slow motion nothing would happen for long.
        return setProgress({ ...progress, hasWritten: true })
      case 'end':
        return close()
    }
  }
  return (
    <section class={`introduction at-${pointsAt}`} aria-label="Introduction" aria-live="polite">
      <p>{text}</p>
      <p>
        {offer !== undefined && (
          <button type="button" class="main" onClick={() => accept(offer)}>
            {offer.title}
          </button>
        )}
        <button type="button" class="quiet" onClick={close}>
          Skip
        </button>
      </p>
    </section>
  )
}
