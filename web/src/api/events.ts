// Server-sent events, read by `fetch`: `EventSource` cannot send the login token.

/** The server sends something at least every 5 s. */
const SILENT_MAX_MS = 12_000

export interface ServerEvent {
  name: string
  data: string
}

/** Parses the text of a stream, which arrives in pieces of any length. */
export class EventParser {
  #rest = ''

  push(text: string): ServerEvent[] {
    const blocks = (this.#rest + text).split('\n\n')
    this.#rest = blocks.pop() ?? ''
    return blocks.flatMap((block) => {
      const event = { name: 'message', data: [] as string[] }
      for (const line of block.split('\n')) {
        if (line.startsWith('event: ')) event.name = line.slice(7)
        if (line.startsWith('data: ')) event.data.push(line.slice(6))
      }
      return event.data.length > 0 ? [{ name: event.name, data: event.data.join('\n') }] : []
    })
  }
}

/** Reads one stream until it ends, or the connection is dead. */
export async function readEvents(response: Response, receive: (event: ServerEvent) => void): Promise<void> {
  const parser = new EventParser()
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader()
  for (;;) {
    const timer = setTimeout(() => void reader.cancel(), SILENT_MAX_MS)
    const { done, value } = await reader.read().finally(() => clearTimeout(timer))
    if (done) return
    parser.push(value).forEach(receive)
  }
}
