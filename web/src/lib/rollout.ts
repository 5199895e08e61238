// The rollout of a config: its progress, or how the last one ended.

import type { Config, Rollout } from '../api/types'

export const isRunning = ({ state }: Rollout) => state === 'pending' || state === 'running'

/** Share of the listeners after the next step. `undefined` if the text then becomes that of all clients. */
export const nextPercent = ({ state, steps, percent }: Rollout) =>
  steps.find((step) => state === 'pending' || step > percent)

/** Whether the rollout still runs, or its end was the last thing that happened to the config. */
export const isNews = (rollout: Rollout, config: Config | null) =>
  isRunning(rollout) || config === null || Date.parse(config.modified_at) <= Date.parse(rollout.changed_at)
