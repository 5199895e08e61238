// Browsers drop the focus when its element is removed. A keyboard user would then start again at the top.

import { tick } from 'svelte'
import { router } from './router.svelte'

export const focusMain = () => document.getElementById('main')?.focus()

export const focusTab = () => document.querySelector<HTMLElement>('#page [role=tab][aria-selected=true]')?.focus()

/** Attachment for `main`. The console and the lab each have their own, so a link between them removes the focused one. */
export function focusAfterNavigation(main: HTMLElement) {
  if (router.hasNavigated) main.focus()
}

/** If the next update loses the focus, moves it to `preferred`, or else to the page's selected tab, or else to the page. */
export async function keepFocus(preferred?: Element | null) {
  await tick()
  const isLost = () => document.activeElement === document.body
  if (isLost() && preferred instanceof HTMLElement) preferred.focus()
  if (isLost()) focusTab()
  if (isLost()) focusMain()
}

/** Attachment that opens a dialog, and returns the focus when it is removed. */
export function modal(dialog: HTMLDialogElement) {
  const opener = focusedElement()
  dialog.showModal()
  return () => void keepFocus(opener)
}

/** The editor is inside a shadow root. */
const focusedElement = () => document.activeElement?.shadowRoot?.activeElement ?? document.activeElement
