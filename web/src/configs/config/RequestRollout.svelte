<!-- In a protected namespace, a rollout takes the place of a gray version. -->
<script lang="ts">
  import type { DraftState } from '../draft.svelte'
  import { sendChange } from '../review'
  import { router } from '../../lib/router.svelte'
  import { t } from '../../lib/review_text'
  import Dialog from '../../components/Dialog.svelte'

  interface Props {
    route: string
    query: { namespace: string; group: string }
    draft: DraftState
    done: (content: string) => void
    close: () => void
  }
  let { route, query, draft, done, close }: Props = $props()

  let steps = $state('10, 50, 100')
  let minutes = $state(5)
  let service = $state('')

  async function submit() {
    const body = {
      content: draft.text,
      steps: steps.match(/\d+/g)?.map(Number) ?? [],
      interval_ms: minutes * 60_000,
      guard: service ? { service } : undefined,
    }
    const requested = () => done(body.content)
    const options = () => ({ query, body, condition: { version: draft.base.md5 }, requested })
    if (await sendChange(query.namespace, 'POST', `${route}/rollout`, options)) requested()
  }
</script>

<Dialog namespace={router.namespace} title={t('review.rollout_request')} action={t('review.continue')} {submit} {close}>
  <label>{t('review.steps')}<input bind:value={steps} required pattern="(\d+, *)*100" /></label>
  <label>{t('review.minutes')}<input type="number" bind:value={minutes} required min="1" /></label>
  <label>{t('review.guard')}<input bind:value={service} spellcheck="false" placeholder="GROUP@@orders" /></label>
</Dialog>
