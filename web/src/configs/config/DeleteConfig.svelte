<!-- Deletes a config together with its gray versions, which would otherwise still be served. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import { path } from '../../api/client'
  import { Loader } from '../../api/load.svelte'
  import type { Config } from '../../api/types'
  import { needsReview, sendChange } from '../review'
  import { t as reviewText } from '../../lib/review_text'
  import { Seen } from '../../lib/seen'
  import { configDeleteSubject, grayClients, readGrays } from '../../lib/subjects'
  import { t } from '../../lib/text'
  import { t as writeText } from '../../lib/write_text'
  import Dialog from '../../components/Dialog.svelte'
  import ProblemView from '../../components/ProblemView.svelte'

  interface Props {
    config: Config
    listeners: number
    deleted: () => void
    close: () => void
  }
  let { config, listeners, deleted, close }: Props = $props()

  const opened = untrack(() => config)
  const { namespace, group, data_id } = opened
  const loader = new Loader(
    async () => new Seen(configDeleteSubject(opened), { config: opened, grays: await readGrays(opened) }),
  )
  const listed = $derived(loader.data?.state?.grays ?? [])

  async function submit() {
    const seen = loader.data!
    const written = await sendChange(namespace, 'DELETE', path`v1/configs/${data_id}`, () => {
      const { grays } = seen.state!
      const hasGrays = grays.length > 0
      const gray_revision = Math.max(0, ...grays.map(({ revision }) => revision))
      return {
        query: { namespace, group, gray_revision, stop_gray: hasGrays || undefined },
        isBypassOnly: hasGrays,
        condition: seen.condition,
        isDone: seen.isGone,
      }
    })
    if (written) deleted()
  }
</script>

<Dialog
  {namespace}
  title={t('config.delete', { name: data_id })}
  action={needsReview(namespace) ? reviewText('review.continue') : t('act.delete')}
  isDangerous
  isDisabled={!loader.data}
  {submit}
  {close}
>
  <p>{listeners > 0 ? t('config.delete_listeners', { n: listeners }) : t('config.delete_why')}</p>
  {#if loader.problem}<ProblemView problem={loader.problem} retry={loader.reload} />{/if}
  {#if listed.length > 0}
    <p class="warn">{writeText('delete.grays', { n: listed.length })}</p>
    <dl class="facts">
      {#each listed as gray (gray.name)}<div>
          <dt class="mono">{gray.name}</dt>
          <dd>{grayClients(gray)}</dd>
        </div>{/each}
    </dl>
  {/if}
</Dialog>
