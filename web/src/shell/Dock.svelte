<!-- Navigation on a phone. -->
<script lang="ts">
  import { navigation, parentPage } from './pages'
  import { link, router } from '../lib/router.svelte'
  import { t } from '../lib/text'
  import Icon from '../components/Icon.svelte'

  const SHOWN = ['', 'services', 'configs', 'cluster']
  let { more }: { more: () => void } = $props()
</script>

<nav class="dock" aria-label={t('frame.nav')}>
  {#each navigation().filter(({ page }) => SHOWN.includes(page)) as { page, text, icon } (page)}
    <a href={link(page)} aria-current={parentPage(router.route.page) === page ? 'page' : undefined}>
      <Icon name={icon} /><span>{t(text)}</span>
    </a>
  {/each}
  <button onclick={more}><Icon name="more" /><span>{t('frame.more')}</span></button>
</nav>
