<!-- Keys with their old and new values. -->
<script lang="ts" generics="Change extends KeyChange">
  import type { Snippet } from 'svelte'
  import type { KeyChange } from '../api/types'
  import { t } from '../lib/key_text'
  import KeyName from './KeyName.svelte'
  import KeyValue from './KeyValue.svelte'

  interface Props {
    keys: Change[]
    /** Headings of the values. */
    before?: string
    after?: string
    /** Whether the new value replaces the old one. Only then do they have colours. */
    isApplied?: (change: Change) => boolean
    /** Takes the place of a key's name. */
    name?: Snippet<[Change]>
  }
  let { keys, before, after, isApplied, name }: Props = $props()
</script>

<table>
  <thead>
    <tr><th>{t('keys.key')}</th><th>{before ?? t('keys.before')}</th><th>{after ?? t('keys.after')}</th></tr>
  </thead>
  <tbody>
    {#each keys as change}
      <tr>
        <td>
          {#if name}{@render name(change)}{:else}<KeyName key={change.key} own={change.own} />{/if}
        </td>
        <td><KeyValue {change} side="before" isApplied={isApplied?.(change)} /></td>
        <td><KeyValue {change} side="after" isApplied={isApplied?.(change)} /></td>
      </tr>
    {/each}
  </tbody>
</table>

<style>
  table {
    width: 100%;
    table-layout: fixed;
    border-collapse: collapse;
    font: var(--t-row);
    overflow-wrap: anywhere;
  }
  th {
    padding: var(--s1) 6px;
    font: var(--t-small);
    color: var(--ink-3);
    text-align: start;
  }
  th:first-child {
    width: 42%;
    padding-left: 0;
  }
  td {
    padding: 5px var(--s2) 5px 0;
    border-top: 1px solid var(--line);
    vertical-align: top;
  }
</style>
