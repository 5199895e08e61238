<!-- An error of the server: what, where, why, and what to do next. -->
<script lang="ts">
  import type { Problem } from '../api/types'
  import { past } from '../lib/past.svelte'
  import { t, type TextKey } from '../lib/text'

  /** Errors with a text of their own, by code. */
  const TEXTS: Record<string, TextKey> = {
    'auth-off': 'error.auth_off',
    'author-forbidden': 'error.author_forbidden',
    'logged-out': 'error.logged_out',
    'request-closed': 'error.request_closed',
    'request-outdated': 'error.request_outdated',
  }

  let { problem, retry }: { problem: Problem; retry?: () => void } = $props()
  const lines = $derived.by(() => {
    if (problem.code in TEXTS) return [t(TEXTS[problem.code])]
    if (problem.code === 'unreachable') return [t('error.unreachable'), t('error.unreachable_why')]
    if (problem.code === 'forbidden') return [t('error.forbidden'), t('error.forbidden_next')]
    if (problem.code === 'not-revertible') return [t('error.not_revertible'), problem.why]
    if (problem.conflicts) return [t('error.conflicts'), t('error.conflicts_why')]
    // The parser's message exists only in English.
    if (problem.syntax)
      return [
        t('config.invalid', { ...problem.syntax }),
        t('config.invalid_at', { ...problem.syntax }),
        t('config.invalid_why'),
      ]
    return [problem.what, problem.why, problem.next]
  })
</script>

<div class="problem" role="alert">
  <h2>{lines[0]}</h2>
  {#each lines.slice(1).filter(Boolean) as line}<p>{line}</p>{/each}
  {#if problem.conflicts}<ul class="mono">
      {#each problem.conflicts as { group, data_id }}<li>{group}/{data_id}</li>{/each}
    </ul>{/if}
  {#if problem.where}<p class="quiet mono">{problem.where}</p>{/if}
  {#if problem.oldest}<button class="button" onclick={() => past.select(Date.parse(problem.oldest!))}>
      {t('past.oldest')}
    </button>{/if}
  {#if retry}<button class="button" onclick={retry}>{t('error.again')}</button>{/if}
</div>

<style>
  .problem {
    display: grid;
    gap: var(--s1);
    justify-items: start;
    padding: var(--s3) var(--s4);
    border-radius: var(--round);
    background: var(--bad-wash);
    overflow-wrap: anywhere;
  }
  h2 {
    color: var(--bad);
  }
  button {
    margin-top: var(--s2);
  }
</style>
