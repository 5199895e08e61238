<!-- Saves all records of a search, as one JSON object per line. The audit log's size limit bounds them. -->
<script lang="ts">
  import { get, problemOf, type Query } from '../api/client'
  import type { AuditRecords, Problem } from '../api/types'
  import { t } from '../lib/audit_text'
  import { download } from '../lib/download'
  import { notify } from '../lib/notice.svelte'
  import ProblemView from '../components/ProblemView.svelte'

  const PAGE_RECORDS_MAX = 1000

  let { query }: { query: Query } = $props()

  let isBusy = $state(false)
  let problem = $state.raw<Problem>()

  async function readLines(search: Query): Promise<string[]> {
    const lines = []
    let before: number | undefined
    do {
      const page = await get<AuditRecords>('v1/audit', { ...search, node: undefined, before, limit: PAGE_RECORDS_MAX })
      lines.push(...page.items.map((record) => `${JSON.stringify(record)}\n`))
      before = page.next ?? undefined
    } while (before !== undefined)
    return lines
  }

  async function save() {
    isBusy = true
    problem = undefined
    try {
      const lines = await readLines(query)
      download('audit.jsonl', new Blob(lines, { type: 'application/jsonl' }))
      notify(t('audit.exported', { n: lines.length }))
    } catch (error) {
      problem = problemOf(error)
    } finally {
      isBusy = false
    }
  }
</script>

<button class="button" disabled={isBusy} onclick={save}>{t('audit.export')}</button>
{#if problem}<ProblemView {problem} />{/if}
