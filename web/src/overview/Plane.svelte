<script lang="ts">
  import type { Snippet } from 'svelte'
  import Spark from './Spark.svelte'

  interface Props {
    title: string
    protocol?: string
    href: string
    figures: [string, string][]
    /** Numbers of the last hour, and what they count. */
    load?: { values: number[]; label: string }
    children: Snippet
  }
  let { title, protocol, href, figures, load, children }: Props = $props()
</script>

<section>
  <h2>
    <a {href}>{title}</a>
    {#if protocol}<small>{protocol}</small>{/if}
  </h2>
  <p>{@render children()}</p>
  {#if load}<Spark {...load} />{/if}
  <dl>
    {#each figures as [name, value]}<div>
        <dt>{name}</dt>
        <dd>{value}</dd>
      </div>{/each}
  </dl>
</section>

<style>
  section {
    position: relative;
    display: flex;
    flex-direction: column;
    gap: 2px;
    padding: var(--s4);
    border-left: 1px solid var(--line);
  }
  section:first-child {
    border: 0;
    padding-left: 0;
  }
  section:last-child {
    padding-right: 0;
  }
  small {
    margin-left: var(--s1);
    padding: 2px 6px;
    border-radius: var(--round);
    background: var(--paper);
    color: var(--ink);
    white-space: nowrap;
  }
  a {
    text-decoration: none;
  }
  a::after {
    content: '';
    position: absolute;
    inset: 0;
  }
  section:hover a {
    text-decoration: underline;
    text-underline-offset: 3px;
  }
  p {
    flex: 1;
    color: var(--ink-2);
    font: var(--t-row);
    min-height: 20px;
  }
  dl {
    display: flex;
    flex-wrap: wrap;
    justify-content: space-between;
    gap: var(--s2);
  }
  div {
    display: flex;
    flex-direction: column-reverse;
  }
  dd {
    font: 600 20px/26px var(--sans);
    letter-spacing: -0.01em;
    font-variant-numeric: tabular-nums;
  }
  dt {
    font: var(--t-small);
    color: var(--ink-3);
  }
  @media (min-width: 761px) and (max-width: 1180px) {
    section:nth-child(3) {
      border-left: 0;
      padding-left: 0;
    }
  }
  @media (max-width: 760px) {
    section,
    section:first-child,
    section:last-child {
      padding: var(--s3) 0;
      border: 0;
      border-top: 1px solid var(--line);
    }
    section:first-child {
      border: 0;
    }
  }
</style>
