// Runs every incident that the simulator can run. `ONLY=NAME` selects one.

import t from 'tap'
import { skipUnlessLong } from '../../../support/long.js'
import { checkIncident, incidents } from './incidents.js'

for (const { name, link } of incidents.filter(({ name }) => name.includes(process.env.ONLY ?? '')))
  if (link !== undefined) t.test(name, { skip: skipUnlessLong }, t => checkIncident(t, name))
