// A short confirmation at the bottom of the window. Errors stay where they occur instead.

const SHOWN_MS = 3200

class Notice {
  text = $state('')
  timer: ReturnType<typeof setTimeout> | undefined
}

export const notice = new Notice()

export function notify(text: string) {
  clearTimeout(notice.timer)
  notice.text = text
  notice.timer = setTimeout(() => (notice.text = ''), SHOWN_MS)
}
