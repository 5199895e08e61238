<script lang="ts">
  import { preferences } from '../../lib/preferences.svelte'
  import type { Source } from '../source'
  import Frame from './Frame.svelte'

  let { source }: { source: Source } = $props()

  $effect(preferences.apply)
</script>

<Frame {source} />
