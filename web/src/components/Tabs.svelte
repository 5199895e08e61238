<script lang="ts" generics="T extends string">
  import { count } from '../lib/format'

  interface Choice {
    value: T
    text: string
    count?: number
  }
  let { choices, chosen = $bindable(), label }: { choices: Choice[]; chosen: T; label: string } = $props()

  function move(event: KeyboardEvent) {
    const step = { ArrowRight: 1, ArrowLeft: -1 }[event.key]
    if (step === undefined) return
    const next = (choices.findIndex(({ value }) => value === chosen) + step + choices.length) % choices.length
    chosen = choices[next].value
    const buttons = (event.currentTarget as HTMLElement).querySelectorAll('button')
    buttons[next].focus()
  }
</script>

<div class="tabs" role="tablist" aria-label={label} tabindex="-1" onkeydown={move}>
  {#each choices as choice (choice.value)}
    <button
      role="tab"
      aria-selected={choice.value === chosen}
      tabindex={choice.value === chosen ? 0 : -1}
      onclick={() => (chosen = choice.value)}
    >
      {choice.text}{#if choice.count !== undefined}<small>{count(choice.count)}</small>{/if}
    </button>
  {/each}
</div>
