// The address after `#` contains the state of a page, so that it can be shared: `#/service/TRADE/orders?namespace=prod`.

export const DEFAULT_NAMESPACE = 'public'

interface Route {
  page: string
  parts: string[]
  query: URLSearchParams
}

function decode(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}

export function parse(hash: string): Route {
  const [path, query] = hash.replace(/^#\/?/, '').split('?', 2)
  const [page, ...parts] = path.split('/').map(decode)
  return { page, parts, query: new URLSearchParams(query) }
}

export function format({ page, parts, query }: Route): string {
  const text = query.toString()
  return `#/${[page, ...parts].map(encodeURIComponent).join('/')}${text && `?${text}`}`
}

class Router {
  route = $state.raw(parse(location.hash))
  namespace = $derived(this.route.query.get('namespace') ?? DEFAULT_NAMESPACE)
  /** Whether the user has left the address with which the document was loaded. */
  hasNavigated = false

  constructor() {
    addEventListener('hashchange', () => {
      this.hasNavigated = true
      this.route = parse(location.hash)
    })
  }

  /** Changes parameters of the current page without a new entry in the browser's history. */
  update(values: Record<string, string>) {
    const query = new URLSearchParams(this.route.query)
    for (const [name, value] of Object.entries(values)) value ? query.set(name, value) : query.delete(name)
    this.route = { ...this.route, query }
    history.replaceState(null, '', format(this.route))
  }

  selectNamespace(id: string) {
    const { page } = this.route
    // The subject of a detail page does not exist in the other namespace.
    const list =
      { service: 'services', config: 'configs', change: 'changes', review: 'reviews', explain: 'services' }[page] ??
      page
    const query = new URLSearchParams(id === DEFAULT_NAMESPACE ? {} : { namespace: id })
    location.hash = format({ page: list, parts: [], query })
  }
}

export const router = new Router()

/** Link to a page in the current namespace, at the chosen moment. */
export function link(page: string, parts: string[] = [], values: Record<string, string> = {}): string {
  const query = new URLSearchParams(router.namespace === DEFAULT_NAMESPACE ? {} : { namespace: router.namespace })
  const at = router.route.query.get('at')
  if (at) query.set('at', at)
  for (const [name, value] of Object.entries(values)) query.set(name, value)
  return format({ page, parts, query })
}
