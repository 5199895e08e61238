<!-- Above every page of a protected namespace, so that nobody mistakes production for a test. -->
<script lang="ts">
  import { isProtected, namespaceLabel } from '../lib/namespaces'
  import { router } from '../lib/router.svelte'
  import { t } from '../lib/text'
  import Icon from '../components/Icon.svelte'

  /** A comparison changes its target, not the namespace of the page. */
  const target = $derived((router.route.page === 'compare' && router.route.query.get('to')) || router.namespace)
  const id = $derived([target, router.namespace].find(isProtected))
</script>

{#if id}
  <p class="protected-band">
    <Icon name="shield" /><b>{namespaceLabel(id)}</b><span>{t('frame.protected')}</span>
  </p>
{/if}

<style>
  p {
    display: flex;
    flex: none;
    align-items: center;
    gap: var(--s2);
    padding: var(--s1) var(--s6);
    background: var(--ink);
    color: var(--sheet);
    font: var(--t-row);
    white-space: nowrap;
  }
  b {
    overflow: hidden;
    text-overflow: ellipsis;
  }
  @media (max-width: 760px) {
    p {
      padding-inline: var(--s4);
    }
  }
</style>
