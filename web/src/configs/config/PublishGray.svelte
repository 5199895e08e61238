<script lang="ts">
  import { consoleError } from '../../api/client'
  import type { Typed } from '../../lib/compare_contents'
  import { isIp } from './ip'
  import { sendChange } from '../review'
  import { router } from '../../lib/router.svelte'
  import { Seen } from '../../lib/seen'
  import { graySubject } from '../../lib/subjects'
  import { t } from '../../lib/text'
  import Dialog from '../../components/Dialog.svelte'

  let {
    route,
    config,
    query,
    note,
    content,
    done,
    close,
  }: {
    route: string
    config: Typed
    query: { namespace: string; group: string }
    note: string
    content: string
    done: (content: string) => void
    close: () => void
  } = $props()

  let by = $state<'ips' | 'tag'>('ips')
  let ips = $state('')
  let tag = $state('')

  const name = $derived(by === 'ips' ? 'beta' : `tag_${tag}`)
  // The editor shows no gray version, so the user must agree to replace one.
  const seen = $derived(new Seen(graySubject({ ...query, ...config }, name), undefined, content))

  async function submit() {
    const addresses = ips.split(/[\s,]+/).filter(Boolean)
    const invalid = by === 'ips' ? addresses.find((address) => !isIp(address)) : undefined
    if (invalid) throw consoleError(t('gray.no_ip', { text: invalid }), t('gray.no_ip_why'))
    const sent = content
    const body = { content: sent, ips: by === 'ips' ? addresses : undefined }
    const isDone = async () => {
      const gray = await seen.subject.read()
      return gray?.content === sent && String(gray.ips.toSorted()) === String(body.ips?.toSorted() ?? '')
    }
    const written = await sendChange(query.namespace, 'PUT', `${route}/gray/${encodeURIComponent(name)}`, () => ({
      isBypassOnly: true,
      query: { ...query, note: note || undefined },
      body,
      condition: seen.condition,
      isDone,
    }))
    if (written) done(sent)
  }
</script>

<Dialog namespace={router.namespace} title={t('gray.title')} action={t('plan.publish')} {submit} {close}>
  <label><input type="radio" value="ips" bind:group={by} /> {t('gray.by_ips')}</label>
  <label><input type="radio" value="tag" bind:group={by} /> {t('gray.by_tag')}</label>
  {#if by === 'ips'}<label>
      {t('gray.ips')}<input bind:value={ips} required placeholder="10.0.0.1, 10.0.0.2" spellcheck="false" />
    </label>
  {:else}<label>{t('gray.tag')}<input bind:value={tag} required pattern="[\w.\-]+" spellcheck="false" /></label>{/if}
  <p>{t('gray.why')}</p>
</Dialog>
