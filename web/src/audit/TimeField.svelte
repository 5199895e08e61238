<!-- A moment, entered in local time. Its value is in UTC, so that a shared address means the same everywhere. -->
<script lang="ts">
  let { label, value, change }: { label: string; value: string; change: (value: string) => void } = $props()

  const MINUTE_MS = 60_000

  function toLocal(utc: string): string {
    const date = new Date(utc)
    if (Number.isNaN(date.getTime())) return ''
    return new Date(date.getTime() - date.getTimezoneOffset() * MINUTE_MS)
      .toISOString()
      .slice(0, 'YYYY-MM-DDThh:mm'.length)
  }

  /** A year is out of range while it is being typed. */
  function enter({ value, validity }: HTMLInputElement) {
    if (validity.valid) change(value && new Date(value).toISOString())
  }
</script>

<label class="field">
  <span>{label}</span>
  <input
    type="datetime-local"
    min="1971-01-01T00:00"
    max="9998-12-31T00:00"
    value={toLocal(value)}
    onchange={(event) => enter(event.currentTarget)}
  />
</label>

<style>
  span {
    white-space: nowrap;
  }
</style>
