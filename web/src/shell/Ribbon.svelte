<!-- The uptime, up to an hour: a line for each node, broken while it listed other instances than the others. Chooses a past moment. -->
<script lang="ts">
  import { live } from '../api/live.svelte'
  import type { Member } from '../api/types'
  import { agreedTimes, agreement, type Span } from '../lib/agreement.svelte'
  import { clock } from '../lib/clock.svelte'
  import { cluster } from '../lib/cluster.svelte'
  import { time } from '../lib/format'
  import { past } from '../lib/past.svelte'
  import { t } from '../lib/text'

  const WIDTH = 1000
  const HEIGHT = 26
  const ROW_HEIGHT_MAX = 6
  /** So close to its end, the ribbon returns to now. */
  const NOW_MS = 4000
  /** The pages follow when the slider rests for this time. */
  const REST_MS = 150

  /** Chosen moment that the pages do not show yet. */
  let dragged = $state<number>()
  let rest: ReturnType<typeof setTimeout> | undefined

  const { from, ticks, share } = $derived(cluster.timeline)
  const at = $derived(dragged ?? past.at)
  const x = (at: number) => share(at) * WIDTH
  const rows = $derived(cluster.members.length)
  const y = (row: number) => HEIGHT / 2 + (row - (rows - 1) / 2) * Math.min(ROW_HEIGHT_MAX, HEIGHT / rows)

  /** A node that cannot be reached is marked at once. Its first difference is noticed only some seconds later. */
  const marked = $derived([
    ...agreement.spans,
    ...cluster.apart
      .filter((node) => !agreement.differing.includes(node))
      .map((node): Span => ({ node, from: clock.now })),
  ])

  /** Line of a node since its start. */
  function line({ node, started_at }: Member, since: string, row: number): string {
    const start = Math.max(Date.parse(since), Date.parse(started_at ?? since))
    const times = agreedTimes(
      agreement.spans.filter((span) => span.node === node),
      start,
      clock.now,
    )
    return times.map(([from, to]) => `M${x(from)} ${y(row)}H${x(to)}`).join('')
  }

  function drag(event: Event & { currentTarget: HTMLInputElement }) {
    const chosen = Number(event.currentTarget.value)
    dragged = chosen
    clearTimeout(rest)
    rest = setTimeout(() => {
      past.select(chosen > clock.now - NOW_MS ? undefined : chosen)
      dragged = undefined
    }, REST_MS)
  }
</script>

<div class="ribbon">
  <div class="ribbon-lines" title={t('time.hint')}>
    <svg
      viewBox="0 0 {WIDTH} {HEIGHT}"
      preserveAspectRatio="none"
      role="img"
      aria-label={agreement.spans.length > 0
        ? t('time.differed', { n: agreement.spans.length })
        : t(agreement.data?.agree ? 'time.agreed' : 'headline.unknown')}
    >
      {#each marked as { from, to }}
        <rect class="trouble" x={x(from) - 2} y="0" width={x(to ?? clock.now) - x(from) + 4} height={HEIGHT} />
      {/each}
      {#if agreement.data}{#each cluster.members as member, row (member.node)}<path
            class={cluster.colour(member.node)}
            d={line(member, agreement.data.since, row)}
          />{/each}{/if}
    </svg>
    {#each ticks as at (at)}<small style:left="{x(at) / 10}%">{time(at, at).slice(0, 5)}</small>{/each}
    <i class="here" style:left="{x(at ?? clock.now) / 10}%"></i>
    <input
      type="range"
      min={from}
      max={clock.now}
      step="1000"
      value={at ?? clock.now}
      oninput={drag}
      aria-label={t('time.choose')}
      aria-valuetext={time(at ?? clock.now, clock.now)}
    />
  </div>
  {#if at === undefined}
    <p class={['clock', { lost: live.lostAt !== undefined }]}>
      <b>{time(clock.now, clock.now)}</b><span>
        {live.lostAt === undefined ? t('time.live') : t('time.lost', { time: time(live.lostAt, clock.now) })}
      </span>
    </p>
  {:else}
    <button class="clock" onclick={() => past.select()}>
      <b>{time(at, clock.now)}</b><span>{t('time.back')}</span>
    </button>
  {/if}
</div>
