import { texts } from './texts'
import { translator } from './translator'

export type TextKey = keyof typeof texts
export type { Values } from './translator'

export const { t, split } = translator(texts)
