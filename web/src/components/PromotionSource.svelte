<!-- Above the editor: how the config differs in the namespace from which it could not be promoted by key. -->
<script lang="ts">
  import { get } from '../api/client'
  import { Loader } from '../api/load.svelte'
  import type { Config } from '../api/types'
  import { t } from '../lib/key_text'
  import Diff from './Diff.svelte'
  import Fold from './Fold.svelte'
  import ProblemView from './ProblemView.svelte'

  let { route, namespace, group, target }: { route: string; namespace: string; group: string; target: string } =
    $props()

  const source = new Loader((signal) => get<Config>(route, { namespace, group }, signal))
</script>

<section>
  <Fold title={t('keys.source', { namespace })} startsOpen>
    {#if source.problem}<ProblemView problem={source.problem} retry={source.reload} />
    {:else if source.data}<Diff config={source.data} before={target} after={source.data.content} />{/if}
  </Fold>
</section>

<style>
  section {
    max-height: 35%;
    overflow: auto;
  }
</style>
