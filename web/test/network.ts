// A network for each node of a test, joined by a bridge. `test/run` gives the right to create them.

import { execFileSync } from 'node:child_process'

const BRIDGE = 'trine'

const ip = (line: string) => execFileSync('ip', line.split(' '))

export const address = (node: number) => `10.0.0.${node + 1}`

/** Command that runs another one in the network of a node. */
export const inside = (node: number) => ['ip', 'netns', 'exec', `node${node}`]

export function createNetworks(nodes: number) {
  ip(`link add ${BRIDGE} type bridge`)
  ip(`address add 10.0.0.254/24 dev ${BRIDGE}`)
  ip(`link set ${BRIDGE} up`)
  for (let node = 0; node < nodes; node++) {
    ip(`netns add node${node}`)
    ip(`link add port${node} type veth peer name eth0 netns node${node}`)
    ip(`-n node${node} address add ${address(node)}/24 dev eth0`)
    for (const device of ['lo', 'eth0']) ip(`-n node${node} link set ${device} up`)
    ip(`link set port${node} up`)
    heal(node)
  }
}

export function removeNetworks(nodes: number) {
  for (let node = 0; node < nodes; node++) {
    ip(`link delete port${node}`)
    ip(`netns delete node${node}`)
  }
  ip(`link delete ${BRIDGE}`)
}

/** Cuts a node off from all others. Packets are lost silently. */
export const cut = (node: number) => ip(`link set port${node} nomaster`)
export const heal = (node: number) => ip(`link set port${node} master ${BRIDGE}`)

/** Cuts only the link between two nodes. A bridge forwards nothing between two isolated ports. */
export function cutLink(...nodes: [number, number]) {
  for (const node of nodes) ip(`link set port${node} type bridge_slave isolated on`)
}
