<!-- The protocol page or the source file of a story. -->
<script lang="ts">
  import { blocksOf } from '../markdown'
  import type { Recording } from '../recording'
  import type { Document } from '../trace'
  import Sentence from './Sentence.svelte'

  let { document, recording }: { document: Document; recording: Recording } = $props()
</script>

<article>
  {#if document.path.endsWith('.md')}
    {#each blocksOf(document.text) as block}
      {#if block.kind === 'table'}
        <table>
          <thead>
            <tr>
              {#each block.rows[0] as text}<th scope="col"><Sentence {text} {recording} /></th>{/each}
            </tr>
          </thead>
          <tbody>
            {#each block.rows.slice(1) as row}<tr>
                {#each row as text}<td><Sentence {text} {recording} /></td>{/each}
              </tr>{/each}
          </tbody>
        </table>
      {:else if block.kind === 'list'}<ul>
          {#each block.items as text}<li><Sentence {text} {recording} /></li>{/each}
        </ul>
      {:else if block.kind === 'heading'}<h2><Sentence text={block.text} {recording} /></h2>
      {:else if block.kind === 'code'}<pre>{block.text}</pre>
      {:else}<p><Sentence text={block.text} {recording} /></p>{/if}
    {/each}
  {:else}
    <h2>{document.path}</h2>
    <pre lang="en">{document.text}</pre>
  {/if}
</article>

<style>
  article {
    display: grid;
    gap: var(--s3);
    padding-block: var(--s3);
    overflow-wrap: anywhere;
  }
  h2 {
    font: var(--t-head);
  }
  pre {
    margin: 0;
    padding: var(--s3);
    border-radius: var(--round);
    background: var(--paper);
    font: 12px/18px var(--mono);
    white-space: pre-wrap;
  }
  ul {
    padding-left: var(--s5);
    list-style: disc;
  }
  th {
    font-weight: 600;
  }
  th,
  td {
    padding: var(--s1) var(--s3) var(--s1) 0;
    border-bottom: 1px solid var(--line);
    vertical-align: top;
  }
</style>
