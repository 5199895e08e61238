<!-- Ctrl K: every page, protocol, service, config and action by a few letters. -->
<script lang="ts">
  import { tick } from 'svelte'
  import { get } from '../api/client'
  import { session } from '../api/session.svelte'
  import type { ConfigSummary, List, ServiceSummary } from '../api/types'
  import { cluster } from '../lib/cluster.svelte'
  import { focusMain, modal } from '../lib/focus'
  import { hasLab } from '../lib/has_lab.svelte'
  import { logOut } from '../lib/logout'
  import { match } from './match'
  import { configCommand, serviceCommand } from '../lib/page_commands'
  import { navigation } from './pages'
  import { preferences } from '../lib/preferences.svelte'
  import { link, router } from '../lib/router.svelte'
  import { t } from '../lib/text'
  import Icon, { type IconName } from '../components/Icon.svelte'

  const SHOWN_MAX = 11
  const TYPING_MS = 120
  /** The first story of each protocol in the lab. */
  const STORIES = { Raft: 'cold-start', Distro: 'responsible-node', Gossip: 'rumour' }

  interface Entry {
    text: string
    detail: string
    icon: IconName
    command?: string
    run: () => void
  }
  let { close }: { close: () => void } = $props()

  let text = $state('')
  let chosen = $state(0)
  let found = $state.raw<Entry[]>([])

  const open = (href: string) => async () => {
    location.hash = href
    // The page is inert until the dialog is gone.
    await tick()
    focusMain()
  }
  const protocolEntry = (
    protocol: string,
    page: 'services' | 'configs' | 'cluster' | 'lab',
    ...parts: string[]
  ): Entry => ({
    text: `${protocol} · ${t(`nav.${page}`)}`,
    detail: t('palette.page'),
    icon: page,
    run: open(link(page, parts)),
  })
  /** Only by the start of their names, or they would precede the services and configs of most short searches. */
  const protocols = $derived(
    [
      ...(hasLab.current ? Object.entries(STORIES).map(([name, story]) => protocolEntry(name, 'lab', story)) : []),
      protocolEntry(cluster.engine, 'configs'),
      protocolEntry('Distro', 'services'),
      protocolEntry('Gossip', 'cluster'),
    ].filter((entry) => entry.text.toLowerCase().startsWith(text.trim().toLowerCase())),
  )
  const own = $derived<Entry[]>([
    ...navigation().map(({ page, text, icon }) => ({
      text: t(text),
      detail: t('palette.page'),
      icon,
      run: open(link(page)),
    })),
    { text: t('palette.theme'), detail: t('palette.action'), icon: 'theme', run: preferences.switchTheme },
    { text: t('palette.language'), detail: t('palette.action'), icon: 'more', run: preferences.switchLanguage },
    ...(session.login
      ? [
          {
            text: t('palette.leave'),
            detail: t('palette.action'),
            icon: 'leave' as const,
            command: 'trine logout',
            run: logOut,
          },
        ]
      : []),
  ])
  const everywhere = $derived<Entry>({
    text: t('nav.search'),
    detail: t('palette.page'),
    icon: 'search',
    run: open(link('search', [], { text: text.trim() })),
  })
  const entries = $derived(
    [
      ...own
        .map((entry) => ({ entry, score: match(entry.text, text) }))
        .filter(({ score }) => score > 0)
        .sort((a, b) => b.score - a.score)
        .map(({ entry }) => entry),
      ...protocols,
      ...found,
    ]
      .slice(0, SHOWN_MAX - 1)
      .concat(everywhere),
  )

  $effect(() => {
    const query = { namespace: router.namespace, contains: text.trim(), limit: SHOWN_MAX }
    if (!query.contains) {
      found = []
      return
    }
    const abort = new AbortController()
    const timer = setTimeout(async () => {
      const lists = [
        get<List<ServiceSummary>>('v1/services', query, abort.signal),
        get<List<ConfigSummary>>('v1/configs', query, abort.signal),
      ] as const
      const [services, configs] = await Promise.all(lists).catch(() => [])
      if (abort.signal.aborted) return
      found = [
        ...(services?.items ?? []).map(({ group, name }): Entry => ({
          text: name,
          detail: group,
          icon: 'services',
          command: serviceCommand(group, name).cli,
          run: open(link('service', [group, name])),
        })),
        ...(configs?.items ?? []).map(({ group, data_id }): Entry => ({
          text: data_id,
          detail: group,
          icon: 'configs',
          command: configCommand(group, data_id).cli,
          run: open(link('config', [group, data_id])),
        })),
      ]
    }, TYPING_MS)
    return () => {
      abort.abort()
      clearTimeout(timer)
    }
  })

  function run(entry: Entry | undefined) {
    if (!entry) return
    close()
    entry.run()
  }

  function press(event: KeyboardEvent) {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key]
    if (step !== undefined) chosen = (chosen + step + entries.length) % entries.length
    else if (event.key === 'Enter') run(entries[chosen])
    else return
    event.preventDefault()
  }
</script>

<dialog
  {@attach modal}
  onclose={close}
  onclick={(event) => event.target === event.currentTarget && close()}
  aria-label={t('frame.find')}
>
  <label class="field wide">
    <Icon name="search" />
    <input
      type="search"
      bind:value={text}
      oninput={() => (chosen = 0)}
      onkeydown={press}
      aria-label={t('palette.find')}
      placeholder={t('palette.find')}
      role="combobox"
      aria-expanded="true"
      aria-controls="found"
      aria-activedescendant="found-{chosen}"
      autocomplete="off"
    />
  </label>
  <ul id="found" role="listbox" aria-label={t('frame.find')}>
    {#each entries as entry, at}
      <!-- svelte-ignore a11y_click_events_have_key_events -->
      <li id="found-{at}" role="option" aria-selected={at === chosen} onclick={() => run(entry)}>
        <Icon name={entry.icon} /><span>{entry.text}</span><small>{entry.detail}</small>
      </li>
    {/each}
  </ul>
  <footer>
    <code>{entries[chosen]?.command ?? ''}</code><span><kbd>↑</kbd> <kbd>↓</kbd> <kbd>↵</kbd> <kbd>esc</kbd></span>
  </footer>
</dialog>
