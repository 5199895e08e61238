<!-- Messages, and labels above them. A message ends in a tip, or in a sign where it was stopped. -->
<script lang="ts">
  import { coordinates } from '../geometry'
  import { type Arrow, DETAIL_HEIGHT, type Tag } from '../shapes'
  import StopSign from './StopSign.svelte'

  let { arrows, tags }: { arrows: Arrow[]; tags: Tag[] } = $props()

  const angle = ({ from, to, bend = from }: Arrow) =>
    Math.round((Math.atan2(to.y - bend.y, to.x - bend.x) * 180) / Math.PI)
</script>

{#each arrows as arrow}
  <g class="message {arrow.look}">
    <path
      class="way"
      pathLength="1"
      d="M{coordinates(arrow.from)}Q{coordinates(arrow.bend ?? arrow.from)} {coordinates(arrow.to)}"
    />
    {#if arrow.stop}<StopSign stop={arrow.stop} transform="translate({coordinates(arrow.to)})" />
    {:else}<path
        class="tip"
        d="M0 0-8 -3.2V3.2Z"
        transform="translate({coordinates(arrow.to)}) rotate({angle(arrow)})"
      />{/if}
  </g>
{/each}
{#each tags as tag}
  <g class="tag {tag.look}" transform="translate({coordinates(tag)})">
    <rect x={-tag.width / 2} y={-tag.height / 2} width={tag.width} height={tag.height} rx="4" />
    <text y={tag.detail ? 4 - DETAIL_HEIGHT / 2 : 4}>{tag.text}</text>
    {#if tag.detail}<text class="detail" y={4 + DETAIL_HEIGHT / 2}>{tag.detail}</text>{/if}
  </g>
{/each}
