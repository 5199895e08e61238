import { texts } from './environment_texts'
import { translator } from './translator'

export const { t } = translator(texts)
