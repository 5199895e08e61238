<!-- Sets `group` in the address. It suggests the groups that the list has shown, and accepts any other. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import { router } from '../lib/router.svelte'
  import { t } from '../lib/text'

  let { rows = [] }: { rows?: { group: string }[] } = $props()

  const id = $props.id()
  let seen = $state.raw<string[]>([])

  $effect(() => {
    seen = [...new Set([...untrack(() => seen), ...rows.map(({ group }) => group)])].sort()
  })
</script>

<label class="field group">
  <input
    type="search"
    list={id}
    bind:value={() => router.route.query.get('group') ?? '', (group) => router.update({ group })}
    placeholder={t('list.all_groups')}
    aria-label={t('list.group')}
    spellcheck="false"
  />
</label>
<datalist {id}>
  {#each seen as group (group)}<option value={group}></option>{/each}
</datalist>

<style>
  .group {
    width: 140px;
  }
  @media (max-width: 760px) {
    .field.group {
      flex: 1 1 140px;
    }
  }
</style>
