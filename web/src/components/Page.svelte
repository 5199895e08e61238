<script lang="ts">
  import type { Snippet } from 'svelte'
  import { answering } from '../api/answering.svelte'
  import { freshness } from '../api/freshness.svelte'
  import { cluster } from '../lib/cluster.svelte'
  import { time } from '../lib/format'
  import { t } from '../lib/text'
  import Icon from './Icon.svelte'
  import Say from './Say.svelte'

  interface Props {
    title: string
    /** Link to the list that contains the subject of this page. */
    up?: { href: string; text: string }
    detail?: string
    /** Whether a part of the page scrolls instead of the page. */
    fills?: boolean
    hasHeading?: boolean
    children: Snippet
  }
  let { title, up, detail, fills = false, hasHeading = true, children }: Props = $props()

  function askNext() {
    const next = (cluster.nodes.indexOf(cluster.name(freshness.node)) + 1) % cluster.nodes.length
    answering.node = cluster.nodes[next]
  }
</script>

<svelte:head><title>{hasHeading ? `${title} · ` : ''}Trine</title></svelte:head>

{#if hasHeading}
  <header>
    {#if up}<a class="up" href={up.href} aria-label={up.text}><Icon name="back" /></a>{/if}
    <h1>{title}</h1>
    {#if detail}<small>{detail}</small>{/if}
    <span class="grow"></span>
    {#if freshness.node}
      <button class="freshness" title={t('frame.other')} onclick={askNext} disabled={cluster.nodes.length < 2}>
        <Say text="frame.answered" values={{ node: { node: freshness.node }, time: time(freshness.at) }} />
      </button>
    {/if}
  </header>
{/if}
<div id="page" class={{ fills }}>{@render children()}</div>
