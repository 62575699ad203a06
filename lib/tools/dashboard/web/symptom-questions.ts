// Marks the questions that an incident asks. Its symptom is the last step of the answer, so the panel shows that first.

import type { Question } from './dashboard-state.js'

export const symptomQuestions = new WeakSet<Question>()

/** Only the panel scrolls. `scrollIntoView` would also move a phone's page away from the incident's question. */
export function scrollToSymptom(): void {
  const panel = document.querySelector('#side')
  const step = document.querySelector('.why > ol > li:last-child')
  if (panel === null || step === null) return
  panel.scrollBy(0, middleOf(step) - middleOf(panel))
}

function middleOf(element: Element): number {
  const { top, height } = element.getBoundingClientRect()
  return top + height / 2
}
