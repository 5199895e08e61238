import { past } from '../lib/past.svelte'

const ROW_STEPS: Record<string, number> = { ArrowDown: 1, j: 1, ArrowUp: -1, k: -1 }

/** Keys that work on every page: Ctrl K, / for the filter, Escape to return to now, arrows or j and k for rows. */
export function handleKey(event: KeyboardEvent, find: () => void) {
  const target = event.target as HTMLElement
  const isModified = event.ctrlKey || event.metaKey
  if (isModified && event.key === 'k') {
    event.preventDefault()
    find()
    return
  }
  if (isModified || event.altKey || target.isContentEditable || /INPUT|TEXTAREA|SELECT/.test(target.tagName)) return
  if (event.key === 'Escape' && past.at !== undefined) past.select()
  if (event.key === '/') {
    event.preventDefault()
    const filter = document.querySelector<HTMLElement>('#page input[type=search]')
    filter ? filter.focus() : find()
  }
  const step = ROW_STEPS[event.key]
  const row = target.closest?.('.line')
  if (step === undefined || !row) return
  event.preventDefault()
  let next = row
  do next = (step > 0 ? next.nextElementSibling : next.previousElementSibling)!
  while (next && !next.matches('.line'))
  next?.querySelector<HTMLElement>('.name a, .name button')?.focus()
}
