<script lang="ts">
  import { readable } from '../api/lists'
  import { live } from '../api/live.svelte'
  import { Loader } from '../api/load.svelte'
  import { session } from '../api/session.svelte'
  import { cluster } from '../lib/cluster.svelte'
  import { count } from '../lib/format'
  import { navigation, parentPage } from './pages'
  import { preferences } from '../lib/preferences.svelte'
  import { DEFAULT_NAMESPACE, link, router } from '../lib/router.svelte'
  import { t } from '../lib/text'
  import Glyph from '../components/Glyph.svelte'
  import Icon from '../components/Icon.svelte'

  const COUNT_INTERVAL_MS = 10_000

  let { find }: { find: () => void } = $props()

  const hasReviews = $derived(live.namespaces.some((namespace) => namespace.protected))
  const counts = new Loader(async (signal) => {
    const query = { namespace: router.namespace, limit: 1 }
    const lists = ['services', 'configs'].map((page) => readable(`v1/${page}`, query, signal))
    if (hasReviews) lists.push(readable('v1/change-requests', { pending: true, limit: 1 }, signal))
    const [services, configs, reviews] = await Promise.all(lists)
    return { services: services.count, configs: configs.count, reviews: reviews?.count } as Record<string, number>
  }, COUNT_INTERVAL_MS)

  const choices = $derived(
    live.namespaces.some(({ id }) => id === router.namespace)
      ? live.namespaces
      : [...live.namespaces, { id: router.namespace, name: router.namespace, description: '' }],
  )
</script>

<header class="side">
  <a class="brand" href={link('')}>
    <Glyph size={30} />
    <span><b>trine</b><small>{cluster.status?.version ?? ''}</small></span>
  </a>
  <button class="find" onclick={find}><Icon name="search" /><span>{t('frame.find')}</span><kbd>Ctrl K</kbd></button>
  <nav aria-label={t('frame.nav')}>
    {#each navigation() as { page, text, icon } (page)}
      <a href={link(page)} aria-current={parentPage(router.route.page) === page ? 'page' : undefined}>
        <Icon name={icon} /><span>{t(text)}</span>
        {#if counts.data?.[page] !== undefined}<small>{count(counts.data[page])}</small>{/if}
      </a>
    {/each}
  </nav>
  <label class="space">
    <span>{t('frame.namespace')}</span>
    <select value={router.namespace} onchange={(event) => router.selectNamespace(event.currentTarget.value)}>
      {#each choices as { id, name } (id)}
        <option value={id}>{name === id || id === DEFAULT_NAMESPACE ? id : `${name} (${id})`}</option>
      {/each}
    </select>
    <Icon name="down" />
  </label>
  <div class="me">
    <a href={link('access')}>{session.user || t('frame.no_login')}</a>
    <button onclick={preferences.switchLanguage} lang={preferences.language === 'zh' ? 'en' : 'zh'}>
      {preferences.language === 'zh' ? 'EN' : '中文'}
    </button>
    <button onclick={preferences.switchTheme} aria-label={t('palette.theme')}><Icon name="theme" /></button>
  </div>
</header>
