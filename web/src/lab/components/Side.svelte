<!-- The list of stories. Other groups are folded, so that every protocol is in view. On a phone, it is a menu. -->
<script lang="ts">
  import Icon from '../../components/Icon.svelte'
  import { preferences } from '../../lib/preferences.svelte'
  import { distinct } from '../geometry'
  import { COMPARE, SANDBOX, storyLink } from '../links'
  import type { Contents } from '../source'
  import { local, t } from '../text'

  let {
    contents,
    current,
    isAlone,
    hasSandbox,
  }: { contents?: Contents; current: string; isAlone: boolean; hasSandbox: boolean } = $props()

  const entries = $derived([
    ...(contents?.stories ?? []).map(({ story, group, topic, title }) => ({
      story,
      group,
      text: local(topic ?? title),
    })),
    ...(hasSandbox ? [{ story: SANDBOX, group: 'intro' as const, text: t('frame.sandbox') }] : []),
    ...(contents?.hasComparison ? [{ story: COMPARE, group: 'intro' as const, text: t('compare.name') }] : []),
  ])
  const groups = $derived(
    distinct(entries.map(({ group }) => group)).map((group) => ({
      name: t(group ? `group.${group}` : 'frame.stories'),
      entries: entries.filter((entry) => entry.group === group),
    })),
  )
</script>

<header class={['side', { alone: isAlone }]}>
  <div class="brand">
    <svg class="glyph" width="30" height="30" viewBox="0 0 32 32" aria-hidden="true">
      <path d="M16 7 6 24H26Z" fill="none" /><circle class="n1" cx="16" cy="7" r="4.6" /><circle
        class="n2"
        cx="26"
        cy="24"
        r="4.6"
      /><circle class="n3" cx="6" cy="24" r="4.6" />
    </svg>
    <span><b>trine</b><small>{t('frame.lab')}</small></span>
  </div>
  {#if !isAlone && contents}
    <nav aria-label={t('frame.stories')}>
      {#each groups as { name, entries }, at}
        <details open={at === 0 || entries.some(({ story }) => story === current)}>
          <summary>{name}</summary>
          <ul aria-label={name}>
            {#each entries as { story, text }}<li>
                <a href={storyLink(story)} aria-current={story === current ? 'page' : undefined}>{text}</a>
              </li>{/each}
          </ul>
        </details>
      {/each}
    </nav>
    <select
      aria-label={t('frame.stories')}
      value={current}
      onchange={(event) => (location.hash = storyLink(event.currentTarget.value))}
    >
      {#each groups as { name, entries }}
        <optgroup label={name}>
          {#each entries as { story, text }}
            <option value={story}>{text}</option>
          {/each}
        </optgroup>
      {/each}
    </select>
  {/if}
  <p class="keys">
    {#if current !== COMPARE}<span><kbd>{t('frame.space')}</kbd> {t('player.play')}</span><span>
        <kbd>←</kbd> <kbd>→</kbd>
        {t('frame.step')}
      </span>{/if}
  </p>
  <div class="me">
    {#if contents?.hasConsole}<a href="#/"><Icon name="back" />{t('frame.console')}</a>{/if}
    {#if contents?.manual && !isAlone}
      <a href={contents.manual + (preferences.language === 'zh' ? 'zh/' : '')}>
        <Icon name="back" />{t('frame.manual')}
      </a>
    {/if}
    <button onclick={preferences.switchLanguage} lang={preferences.language === 'zh' ? 'en' : 'zh'}>
      {preferences.language === 'zh' ? 'EN' : '中文'}
    </button>
    <button onclick={preferences.switchTheme} aria-label={t('frame.theme')}><Icon name="theme" /></button>
  </div>
</header>

<style>
  .side {
    gap: var(--s2);
  }
  .brand {
    flex: none;
  }
  .side nav {
    overflow: hidden auto;
    scrollbar-width: thin;
  }
  .side nav li a {
    height: auto;
    min-height: 26px;
    margin: 0;
    padding-block: 3px;
    font: var(--t-row);
    outline-offset: -2px;
  }
  .side nav li a[aria-current] {
    font-weight: 600;
  }
  summary {
    padding: 3px var(--s2);
    font: var(--t-row);
    font-weight: 600;
    cursor: pointer;
    outline-offset: -2px;
  }
  select {
    display: none;
    appearance: auto;
    flex: 1;
    min-width: 0;
    height: 36px;
    border-color: var(--edge);
  }
  .keys {
    margin-top: auto;
    display: flex;
    flex-wrap: wrap;
    gap: 0 var(--s2);
    font: var(--t-small);
    color: var(--ink-3);
  }
  .me a {
    display: flex;
    align-items: center;
    height: 28px;
    white-space: nowrap;
  }
  .me a:hover {
    color: var(--ink);
  }
  .alone {
    flex-direction: row;
    align-items: center;
    padding: 2px var(--s4);
  }
  .alone .keys {
    margin: 0 0 0 auto;
  }
  .alone .brand span {
    display: flex;
    align-items: baseline;
    gap: var(--s2);
  }
  @media (max-width: 760px) {
    .side {
      padding: var(--s1) var(--s2) var(--s1) var(--s4);
    }
    .side:not(.alone) .brand span,
    .keys {
      display: none;
    }
    select {
      display: block;
    }
    .me {
      margin-left: auto;
    }
    .me button {
      height: 36px;
      white-space: nowrap;
    }
  }
</style>
