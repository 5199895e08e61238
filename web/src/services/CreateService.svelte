<script lang="ts">
  import { path } from '../api/client'
  import { link, router } from '../lib/router.svelte'
  import { Seen } from '../lib/seen'
  import { serviceSubject } from '../lib/subjects'
  import { t } from '../lib/text'
  import { write } from '../lib/write'
  import Dialog from '../components/Dialog.svelte'

  let { close }: { close: () => void } = $props()

  const { namespace } = router
  let name = $state('')
  let group = $state('DEFAULT_GROUP')

  async function create(group: string, name: string) {
    const seen = new Seen(serviceSubject(namespace, group, name))
    await write('PUT', path`v1/services/${name}`, {
      query: { namespace, group },
      condition: seen.condition,
      isDone: () => seen.has({}),
    })
    location.hash = link('service', [group, name])
  }
</script>

<Dialog
  {namespace}
  title={t('services.new')}
  action={t('act.create')}
  submit={() => create(group.trim(), name.trim())}
  {close}
>
  <p>{t('services.new_why')}</p>
  <label>{t('head.service')}<input bind:value={name} required spellcheck="false" /></label>
  <label>{t('head.group')}<input bind:value={group} required spellcheck="false" /></label>
</Dialog>
