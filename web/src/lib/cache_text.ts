import { texts } from './cache_texts'
import { translator } from './translator'

export const { t } = translator(texts)
