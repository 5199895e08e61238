import { pointsOnCircle } from '../lib/circle'

const COLOURS = {
  light: ['#3355c8', '#0a7280', '#a13a85', '#6d4cc2', '#4d6d14', '#63391f'],
  dark: ['#8fa9ff', '#4fc0cc', '#e48fd0', '#b7a1f8', '#a9c765', '#bd9173'],
}

/** Draws the nodes into the icon of the browser's tab. A node that cannot be reached is a ring. */
export function drawFavicon(nodes: { colour: number; isApart: boolean }[], theme: 'light' | 'dark') {
  const points = pointsOnCircle(nodes.length, [16, nodes.length === 3 ? 18.5 : 16], 11)
  const circles = points.map(([x, y], at) => {
    const paint = nodes[at].isApart
      ? 'fill="none" stroke="#e59a2e" stroke-width="3"'
      : `fill="${COLOURS[theme][nodes[at].colour]}"`
    return `<circle cx="${x}" cy="${y}" r="5" ${paint}/>`
  })
  const svg = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 32 32">${circles.join('')}</svg>`
  document.querySelector<HTMLLinkElement>('link[rel=icon]')!.href = `data:image/svg+xml,${encodeURIComponent(svg)}`
}
