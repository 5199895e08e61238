import { texts } from './cache_texts'
import { translator } from '../lib/translator'

export const { t } = translator(texts)
