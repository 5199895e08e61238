import type { IconName } from '../components/Icon.svelte'
import { hasLab } from '../lib/has_lab.svelte'
import type { TextKey } from '../lib/text'

interface PageLink {
  page: string
  text: TextKey
  icon: IconName
}

const PAGES: PageLink[] = [
  { page: '', text: 'nav.overview', icon: 'overview' },
  { page: 'services', text: 'nav.services', icon: 'services' },
  { page: 'configs', text: 'nav.configs', icon: 'configs' },
  { page: 'changes', text: 'nav.changes', icon: 'changes' },
  { page: 'reviews', text: 'nav.reviews', icon: 'reviews' },
  { page: 'locks', text: 'nav.locks', icon: 'locks' },
  { page: 'cache', text: 'nav.cache', icon: 'cache' },
  { page: 'explain', text: 'nav.explain', icon: 'explain' },
  { page: 'cluster', text: 'nav.cluster', icon: 'cluster' },
  { page: 'access', text: 'nav.access', icon: 'access' },
]
const LAB: PageLink = { page: 'lab', text: 'nav.lab', icon: 'lab' }

/** Pages of the navigation. */
export const navigation = () => (hasLab.current ? [...PAGES, LAB] : PAGES)

/** Page of the navigation that contains a detail page. */
export const parentPage = (page: string) =>
  ({
    service: 'services',
    config: 'configs',
    compare: 'configs',
    deleted: 'configs',
    change: 'changes',
    review: 'reviews',
    audit: 'access',
  })[page] ?? page
