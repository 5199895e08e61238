// The node whose answers the user wants to see. The node that served the page passes reads on to it.

class Answering {
  /** `undefined` for the node that served the page. */
  node = $state<string>()
}

export const answering = new Answering()
