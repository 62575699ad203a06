// Marks the questions that an incident asks. Its symptom is the last step of the answer, so the panel shows that first.

import type { Question } from './dashboard-state.js'

export const symptomQuestions = new WeakSet<Question>()
