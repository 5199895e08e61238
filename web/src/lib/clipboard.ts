import { notify } from './notice.svelte'
import { t } from './text'

/** Copies the text of an element, or else selects it: browsers offer the clipboard only over HTTPS and to `localhost`. */
export async function copy(element: HTMLElement) {
  try {
    await navigator.clipboard.writeText(element.textContent)
    notify(t('command.copied'))
  } catch {
    getSelection()?.selectAllChildren(element)
    notify(t('command.selected'))
  }
}
