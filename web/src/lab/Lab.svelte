<script lang="ts">
  import Frame from './components/Frame.svelte'
  import Sandbox from './sandbox/Sandbox.svelte'
  import { server } from './server'
</script>

<Frame source={server} {Sandbox} />
