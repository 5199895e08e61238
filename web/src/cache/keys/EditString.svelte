<!-- Replaces a string, on condition that it is unchanged. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import { consoleError } from '../../api/client'
  import Dialog from '../../components/Dialog.svelte'
  import { count } from '../../lib/format'
  import { Seen, type Subject } from '../../lib/seen'
  import { t as commonText } from '../../lib/text'
  import { write } from '../../lib/write'
  import { t } from '../cache_text'
  import { encode, show, showForEditing, unescape, utf8 } from './notation'
  import { type KeyName, keyRoute, readString, type Value } from './requests'

  /** A conflict shows so many characters of each value. */
  const SHOWN_MAX = 1000

  let { name, place, opened, close }: { name: KeyName; place: string; opened: Value; close: () => void } = $props()

  const subject: Subject<Value> = {
    name: () => t('edit.name', { key: name.key }),
    read: () => readString(name),
    version: ({ last }) => last.etag,
    facts({ bytes }) {
      const { text } = show(bytes)
      return [
        { label: t('cache.length'), value: count(bytes.length) },
        { label: t('contents.value'), value: text.length > SHOWN_MAX ? `${text.slice(0, SHOWN_MAX)}…` : text },
      ]
    },
  }
  const seen = untrack(() => new Seen(subject, opened))
  const original = untrack(() => showForEditing(opened.bytes))

  let text = $state(original.text)

  async function submit() {
    const bytes = original.isEscaped ? unescape(text) : utf8(text)
    if (!bytes) throw consoleError(t('edit.invalid'), t('edit.escapes'))
    const value = encode(bytes)
    await write('PUT', keyRoute(name.key), {
      query: { cache: name.cache, db: name.db },
      body: { value },
      condition: seen.condition,
      async isDone() {
        const now = await subject.read()
        return now !== undefined && encode(now.bytes) === value
      },
    })
  }
</script>

<Dialog title={name.key} action={commonText('act.save')} {submit} {close}>
  {#if place}<p>{place}</p>{/if}
  <label>{t('contents.value')}<textarea bind:value={text} spellcheck="false"></textarea></label>
  {#if original.isEscaped}<p>{t('edit.escapes')}</p>{/if}
  <p>{t('edit.why')}</p>
</Dialog>

<style>
  textarea {
    height: 30vh;
  }
</style>
