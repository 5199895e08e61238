// Versions of a config in its history, newest first.

import type { ConfigChange } from '../../api/types'

/** The version before another one. Rows move when somebody publishes, so it is found by its revision. */
export const versionBefore = (changes: ConfigChange[], { revision }: ConfigChange): ConfigChange | undefined =>
  changes.find((change) => change.revision < revision)
