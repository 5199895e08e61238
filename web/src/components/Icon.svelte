<script lang="ts" module>
  const PATHS = {
    overview: 'M8 2.5 14 13H2Z',
    services: 'M2.5 5 8 2l5.5 3v6L8 14l-5.5-3ZM2.5 5 8 8l5.5-3M8 8v6',
    configs: 'M4 2.5h5.5L12.5 5.5v8H4ZM6.3 7h4M6.3 10h4',
    changes: 'M2.7 9.5A5.5 5.5 0 1 0 3 5.7M2.5 2.7v3h3M8 5.2V8l2 1.3',
    reviews: 'M8 2.5a5.5 5.5 0 1 1 0 11 5.5 5.5 0 0 1 0-11ZM5.6 8.2l1.7 1.7 3.1-3.5',
    locks: 'M3.5 7.3h9v6.2h-9ZM5.4 7.3V5.1a2.6 2.6 0 0 1 5.2 0v2.2',
    cache: 'M2.5 2.5h11v11h-11ZM2.5 8h11M8 2.5v11',
    explain: 'M4 2v12M4 5.5c0 4 7 1.5 7 5.5M11 11v3M11 2v3',
    cluster:
      'M8 5.2 4.6 10.4M8 5.2l3.4 5.2M5.8 12h4.4M8 1.9a1.7 1.7 0 1 1 0 3.4 1.7 1.7 0 0 1 0-3.4ZM4 10.3a1.7 1.7 0 1 1 0 3.4 1.7 1.7 0 0 1 0-3.4ZM12 10.3a1.7 1.7 0 1 1 0 3.4 1.7 1.7 0 0 1 0-3.4Z',
    access: 'M5.5 6.5a3 3 0 1 1 0 6 3 3 0 0 1 0-6ZM7.7 7.3 13 2M10.5 4.5l2 2',
    lab: 'M5.5 2.5h5M6.5 2.5v4L3 13.5h10L9.5 6.5v-4M4.6 10.3h6.8',
    shield: 'M8 2l5 1.8v4c0 3-2 5-5 6.2-3-1.2-5-3.2-5-6.2v-4Z',
    search: 'M7 2.5a4.5 4.5 0 1 1 0 9 4.5 4.5 0 0 1 0-9ZM10.3 10.3l3.4 3.4',
    copy: 'M5.5 5.5h8v8h-8ZM3 10.5h-.5v-8h8V3',
    theme: 'M8 2.5a5.5 5.5 0 1 1 0 11 5.5 5.5 0 0 1 0-11ZM8 2.5v11M10 3.5v9M12 5v6',
    more: 'M3 8h.01M8 8h.01M13 8h.01',
    back: 'M9.5 3.5 5 8l4.5 4.5',
    next: 'M6.5 3.5 11 8l-4.5 4.5',
    play: 'M5 3.2v9.6L12.6 8Z',
    pause: 'M5.5 3.5v9M10.5 3.5v9',
    down: 'M5 6.5 8 9.5l3-3',
    leave: 'M6.5 3H3v10h3.5M6.5 8H13M10.5 5.5 13 8l-2.5 2.5',
    add: 'M8 3.5v9M3.5 8h9',
  }
  export type IconName = keyof typeof PATHS
</script>

<script lang="ts">
  let { name }: { name: IconName } = $props()
</script>

<svg class="icon" viewBox="0 0 16 16" aria-hidden="true"><path d={PATHS[name]} /></svg>
