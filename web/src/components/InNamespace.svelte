<!-- Names the namespace in which a change takes effect. -->
<script lang="ts">
  import { isProtected, namespaceLabel } from '../lib/namespaces'
  import { t } from '../lib/text'

  let { id }: { id: string } = $props()
</script>

<p>
  {t(isProtected(id) ? 'frame.protected' : 'frame.namespace')}
  <b class={{ protected: isProtected(id) }}>{namespaceLabel(id)}</b>
</p>

<style>
  b {
    padding: 2px 6px;
    border-radius: 3px;
    background: var(--pick);
    color: var(--ink);
    overflow-wrap: anywhere;
  }
  .protected {
    background: var(--ink);
    color: var(--sheet);
  }
</style>
