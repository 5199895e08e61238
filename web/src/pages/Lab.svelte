<script lang="ts">
  import Frame from '../lab/components/Frame.svelte'
  import Sandbox from '../lab/sandbox/Sandbox.svelte'
  import { server } from '../lab/server'
</script>

<Frame source={server} {Sandbox} />
