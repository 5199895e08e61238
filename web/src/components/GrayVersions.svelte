<!-- Versions of a config for some clients only. -->
<script lang="ts">
  import { get, path, problemOf } from '../api/client'
  import { Loader } from '../api/load.svelte'
  import type { Config, GrayVersion, List, Problem } from '../api/types'
  import { focusTab } from '../lib/focus'
  import { rights } from '../lib/me.svelte'
  import { sendChange } from '../lib/review'
  import { t } from '../lib/text'
  import Diff from './Diff.svelte'
  import Empty from './Empty.svelte'
  import ProblemView from './ProblemView.svelte'
  import Skeleton from './Skeleton.svelte'

  interface Props {
    name: { namespace: string; group: string; data_id: string; type: string }
    /** Absent if the config is deleted. Its gray versions are still served. */
    config?: Config
  }
  let { name, config }: Props = $props()

  const { namespace, group, data_id } = $derived(name)
  const route = $derived(path`v1/configs/${data_id}/gray`)
  const query = $derived({ namespace, group })
  const mayChange = $derived(rights.mayChangeConfig(group, data_id))
  const versions = new Loader((signal) => get<List<GrayVersion>>(route, query, signal))
  let problem = $state.raw<Problem>()
  let isBusy = false

  async function attempt(action: () => Promise<unknown>) {
    if (isBusy) return
    isBusy = true
    problem = undefined
    try {
      await action()
      versions.reload()
      // The pressed button disappears with its version.
      focusTab()
    } catch (error) {
      problem = problemOf(error)
    } finally {
      isBusy = false
    }
  }
  const end = ({ name }: GrayVersion) =>
    attempt(() =>
      sendChange(namespace, 'DELETE', `${route}/${encodeURIComponent(name)}`, { isBypassOnly: true, query }),
    )
  const publish = ({ name }: GrayVersion) =>
    attempt(() =>
      sendChange(namespace, 'POST', `${route}/${encodeURIComponent(name)}/publish`, {
        isBypassOnly: true,
        query,
        headers: { 'if-match': `"${config!.md5}"` },
      }),
    )
</script>

{#if problem}<ProblemView {problem} />{/if}
{#if versions.problem}<ProblemView problem={versions.problem} retry={versions.reload} />{/if}
{#if versions.data?.items.length === 0}
  <Empty title={t('gray.none')} why={t('gray.none_why')} />
{:else if versions.data}
  {#each versions.data.items as version (version.name)}
    <section>
      <div class="tools">
        <h2>
          {version.labels
            ? t('gray.for_labels', { ...version.labels })
            : version.ips.length > 0
              ? t('gray.for_ips', { ips: version.ips.join(', ') })
              : t('gray.for_tag', { tag: version.name.replace(/^tag_/, '') })}
        </h2>
        <span class="grow"></span>
        {#if mayChange}
          {#if config}<button class="button strong" onclick={() => publish(version)}>{t('gray.publish')}</button>{/if}
          <button class="button" onclick={() => end(version)}>{t('gray.end')}</button>
        {:else}
          <span class="quiet">{t('access.reader')}</span>
        {/if}
      </div>
      <Diff config={config ? name : version} before={config?.content ?? ''} after={version.content} />
    </section>
  {/each}
{:else if !versions.problem}<Skeleton />{/if}

<style>
  section {
    display: grid;
    gap: var(--s3);
  }
</style>
