<!-- A page of the manual. `marked` only parses it, so no text becomes HTML. -->
<script lang="ts">
  import { Lexer, type MarkedToken, type Token } from 'marked'
  import { router } from '../../lib/router.svelte'
  import { type Reach, slug, targetOf } from '../markdown'
  import type { Recording } from '../recording'
  import type { Document } from '../trace'
  import Sentence from './Sentence.svelte'

  let { document, recording, reach }: { document: Document; recording: Recording; reach: Reach } = $props()

  const showIfLinked = (text: string) => (heading: Element) => {
    if (router.route.query.get('section') === slug(text)) heading.scrollIntoView()
  }
</script>

{#snippet all(tokens: Token[])}{#each tokens as token}{@render one(token as MarkedToken)}{/each}{/snippet}

{#snippet link(href: string, tokens: Token[])}
  {const target = $derived(targetOf(href, document.path, reach))}
  {#if target.kind === 'file'}
    {@render all(tokens)}{#if target.path.endsWith('.md')}{' '}<small>({target.path})</small>{/if}
  {:else if target.kind === 'web'}<a href={target.href} target="_blank" rel="noreferrer">{@render all(tokens)}</a>
  {:else}<a href={target.href}>{@render all(tokens)}</a>{/if}
{/snippet}

{#snippet one(token: MarkedToken)}
  {#if token.type === 'heading'}
    <!-- The title of the story is the `h1`. -->
    <svelte:element this={`h${Math.min(6, token.depth + 1)}`} {@attach showIfLinked(token.text)}>
      {@render all(token.tokens)}
    </svelte:element>
  {:else if token.type === 'table'}
    <table>
      <thead>
        <tr>
          {#each token.header as cell}<th scope="col">{@render all(cell.tokens)}</th>{/each}
        </tr>
      </thead>
      <tbody>
        {#each token.rows as row}<tr>
            {#each row as cell}<td>{@render all(cell.tokens)}</td>{/each}
          </tr>{/each}
      </tbody>
    </table>
  {:else if token.type === 'list'}
    <svelte:element this={token.ordered ? 'ol' : 'ul'}>
      {#each token.items as item}<li>{@render all(item.tokens)}</li>{/each}
    </svelte:element>
  {:else if token.type === 'paragraph'}<p>{@render all(token.tokens)}</p>
  {:else if token.type === 'code'}<pre>{token.text}</pre>
  {:else if token.type === 'codespan'}<Sentence text={`\`${token.text}\``} {recording} />
  {:else if token.type === 'strong'}<strong>{@render all(token.tokens)}</strong>
  {:else if token.type === 'em'}<em>{@render all(token.tokens)}</em>
  {:else if token.type === 'link'}{@render link(token.href, token.tokens)}
  {:else if 'tokens' in token && token.tokens}{@render all(token.tokens)}
  {:else if token.type !== 'html' && 'text' in token}<Sentence text={token.text} {recording} />{/if}
{/snippet}

{@render all(Lexer.lex(document.text))}

<style>
  h2 {
    font: 600 24px/32px var(--sans);
  }
  h3 {
    margin-top: var(--s4);
    font: var(--t-title);
  }
  h4 {
    margin: var(--s2) 0 0;
    font: var(--t-head);
  }
  p,
  li {
    max-width: 90ch;
  }
  a {
    text-underline-offset: 3px;
  }
  em {
    font-style: italic;
  }
  ul,
  ol {
    padding-left: var(--s5);
    list-style: revert;
  }
  table {
    border-collapse: collapse;
  }
  th {
    font-weight: 600;
    text-align: start;
  }
  th,
  td {
    padding: var(--s1) var(--s3) var(--s1) 0;
    border-bottom: 1px solid var(--line);
    vertical-align: top;
  }
</style>
