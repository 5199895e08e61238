import { download } from '../lib/download'

/** Downloads the text of a story. */
export const saveStory = (file: string, text: string) => download(file, new Blob([text], { type: 'text/plain' }))
