<!-- Versions of a config for some clients only. -->
<script lang="ts">
  import { get, path, type RequestError, requestError } from '../../api/client'
  import { Loader } from '../../api/load.svelte'
  import type { Config, GrayVersion, List } from '../../api/types'
  import { focusTab } from '../../lib/focus'
  import { rights } from '../../lib/me.svelte'
  import { sendChange } from '../review'
  import { Seen } from '../../lib/seen'
  import { configSubject, grayClients, grayPublishSubject, graySubject } from '../../lib/subjects'
  import { t, type TextKey } from '../../lib/text'
  import Diff from '../../components/Diff.svelte'
  import Empty from '../../components/Empty.svelte'
  import Failure from '../../components/Failure.svelte'
  import ProblemView from '../../components/ProblemView.svelte'
  import Skeleton from '../../components/Skeleton.svelte'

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
  let failure = $state.raw<{ error: RequestError; action: TextKey; retry: () => void }>()
  let isBusy = false

  async function attempt(action: TextKey, send: () => Promise<unknown>) {
    if (isBusy) return
    isBusy = true
    failure = undefined
    try {
      await send()
      // The pressed button disappears with its version.
      focusTab()
    } catch (error) {
      failure = { error: requestError(error), action, retry: () => attempt(action, send) }
    } finally {
      isBusy = false
      versions.reload()
    }
  }

  function end(gray: GrayVersion) {
    const seen = new Seen(graySubject(config ? name : gray, gray.name), gray)
    const options = () => ({ isBypassOnly: true, query, condition: seen.condition, isDone: seen.isGone })
    void attempt('gray.end', () =>
      sendChange(namespace, 'DELETE', `${route}/${encodeURIComponent(gray.name)}`, options),
    )
  }

  function publish(gray: GrayVersion) {
    const seen = new Seen(grayPublishSubject(name, gray.name), { gray, config })
    const options = () => ({
      isBypassOnly: true,
      query: { ...query, gray_revision: seen.state!.gray.revision },
      condition: seen.condition,
      isDone: async () => (await seen.isGone()) && (await configSubject(name).read())?.md5 === seen.state!.gray.md5,
    })
    void attempt('gray.publish', () =>
      sendChange(namespace, 'POST', `${route}/${encodeURIComponent(gray.name)}/publish`, options),
    )
  }
</script>

{#if failure}<Failure {...failure} action={t(failure.action)} />{/if}
{#if versions.problem}<ProblemView problem={versions.problem} retry={versions.reload} />{/if}
{#if versions.data?.items.length === 0}
  <Empty title={t('gray.none')} why={t('gray.none_why')} />
{:else if versions.data}
  {#each versions.data.items as version (version.name)}
    <section>
      <div class="tools">
        <h2>{grayClients(version)}</h2>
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
