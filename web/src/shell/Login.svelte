<script lang="ts">
  import Glyph from '../components/Glyph.svelte'
  import LoginForm from './LoginForm.svelte'
  import { preferences } from '../lib/preferences.svelte'
  import { t } from '../lib/text'
</script>

<svelte:head><title>{t('login.title')} · Trine</title></svelte:head>

<main class="login">
  <Glyph size={120} />
  <h1>trine</h1>
  <LoginForm />
  <p class="quiet">{t('login.first')}</p>
  <button class="quiet" onclick={preferences.switchLanguage} lang={preferences.language === 'zh' ? 'en' : 'zh'}>
    {preferences.language === 'zh' ? 'English' : '中文'}
  </button>
</main>

<style>
  .login {
    display: grid;
    gap: var(--s3);
    width: 300px;
    height: auto;
    min-height: 100%;
    margin: auto;
    padding: 14vh 0 var(--s6);
    align-content: start;
    text-align: center;
    border: 0;
    background: none;
    overflow: visible;
  }
  .login :global(.glyph) {
    justify-self: center;
  }
  .login :global(.glyph path) {
    stroke-dasharray: 1;
    animation: join 0.9s ease-out both;
  }
  .login :global(.glyph path:nth-child(2)) {
    animation-delay: 0.15s;
  }
  .login :global(.glyph path:nth-child(3)) {
    animation-delay: 0.3s;
  }
  @keyframes join {
    from {
      stroke-dashoffset: 1;
    }
  }
  h1 {
    font: 650 30px/34px var(--sans);
    letter-spacing: -0.03em;
    margin-bottom: var(--s4);
  }
  p {
    font: var(--t-small);
    margin-top: var(--s2);
  }
  button {
    justify-self: center;
    min-height: 24px;
    text-decoration: underline;
    text-underline-offset: 3px;
    font: var(--t-small);
  }
</style>
