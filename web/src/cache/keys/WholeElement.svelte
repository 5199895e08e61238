<!-- An element that its page has cut off. -->
<script lang="ts">
  import { Loader } from '../../api/load.svelte'
  import ProblemView from '../../components/ProblemView.svelte'
  import LongValue from './LongValue.svelte'
  import { changedWhileRead, type KeyName, readKey } from './requests'

  interface Props {
    name: KeyName
    /** Cursor of the page, and position in it. */
    cursor?: string
    position: number
    /** Name of the element in the page. */
    expected: string
  }
  let { name, cursor, position, expected }: Props = $props()

  const element = $derived({ cursor, element: position })
  const first = new Loader(async (signal) => {
    const found = await readKey(name, element, signal)
    if (found.elements?.[0]?.name !== expected) throw changedWhileRead()
    return found
  })
</script>

{#if first.problem}<ProblemView problem={first.problem} />
{:else if first.data}<LongValue {name} first={first.data} {element} />{/if}
