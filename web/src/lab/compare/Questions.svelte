<script lang="ts">
  import { storyLink } from '../links'
  import { t } from '../text'
  import type { StorySummary } from '../trace'
  import { type Advice, type Answers, QUESTIONS, STORIES } from './advice'

  let {
    answers = $bindable(),
    advice,
    stories,
  }: { answers: Answers; advice: Advice; stories: StorySummary[] } = $props()

  const story = $derived(stories.find(({ story }) => story === STORIES[advice])?.story)
</script>

<section>
  <h2>{t('choose.title')}</h2>
  {#each QUESTIONS as question}
    <div role="group" aria-labelledby="question-{question}">
      <span class="grow" id="question-{question}">{t(`choose.${question}`)}</span>
      {#each [true, false] as answer}
        <button
          class={['button', { strong: answers[question] === answer }]}
          aria-pressed={answers[question] === answer}
          onclick={() => (answers[question] = answer)}
        >
          {t(answer ? 'choose.yes' : 'choose.no')}
        </button>
      {/each}
    </div>
  {/each}
  <p class="advice" role="status">
    {t(`advice.${advice}`)}
    {#if story}<a class="nowrap" href={storyLink(story)}>{t('choose.watch')}</a>{/if}
  </p>
</section>

<style>
  section {
    max-width: 520px;
  }
  div {
    display: flex;
    align-items: center;
    gap: var(--s1);
    margin-top: var(--s2);
    font: var(--t-row);
  }
  p {
    min-height: 58px;
    margin-top: var(--s3);
    padding: var(--s2) var(--s3);
    border-radius: var(--round);
    background: var(--paper);
  }
</style>
