<script lang="ts">
  import { onMount } from 'svelte'
  import { get, problemOf } from '../api/client'
  import { beginSso, finishSso } from '../api/sso'
  import type { Me, Problem } from '../api/types'
  import { translator } from '../lib/translator'

  const { t } = translator({
    go: ['Use single sign-on', '使用单点登录'],
    failed: ['Single sign-on failed: {why}', '单点登录失败：{why}'],
  })

  let isOffered = $state(false)
  let isBusy = $state(false)
  let problem = $state.raw<Problem>()

  async function run(step: () => Promise<void>) {
    isBusy = true
    problem = undefined
    try {
      await step()
    } catch (error) {
      problem = problemOf(error)
    } finally {
      isBusy = false
    }
  }

  onMount(() => {
    void run(finishSso)
    // If the server is unreachable, the password form says so.
    get<Me>('v1/me', { node: undefined }).then((me) => (isOffered = me.sso ?? false), problemOf)
  })
</script>

{#if isOffered}<button type="button" class="button" disabled={isBusy} onclick={() => run(beginSso)}>
    {t('go')}
  </button>{/if}
{#if problem}<p class="bad" role="alert">{t('failed', { why: problem.why })}</p>{/if}

<style>
  .button {
    height: 38px;
    justify-content: center;
  }
</style>
