// Renders a trace as an animated SVG without scripts, for `scripts/pictures.js`.

import { render } from 'svelte/server'
import { type Language, preferences } from '../../lib/preferences.svelte'
import tokens from '../../styles/tokens.css?raw'
import drawing from '../drawing.css?raw'
import { Recording } from '../recording'
import type { Trace } from '../trace'
import picture from './picture.css?raw'
import Picture from './Picture.svelte'

const STEP_S = 5
const HOP_S = 0.7

/** In each step, requests travel first, and then replies. */
function animation(steps: number): string {
  const at = (seconds: number) => `${+((100 * seconds) / (STEP_S * steps)).toFixed(3)}%`
  const hop = (name: string, start: number) => `
    @keyframes travel${name} { 0%, ${at(start)} { stroke-dashoffset: 1; } ${at(start + HOP_S)}, 100% { stroke-dashoffset: 0; } }
    @keyframes arrive${name} { 0%, ${at(start + HOP_S - 0.1)} { opacity: 0; } ${at(start + HOP_S)}, 100% { opacity: 1; } }`
  return `
    :root { --each: ${STEP_S}s; --all: ${STEP_S * steps}s; }
    @keyframes show { 0% { visibility: visible; opacity: 1; } ${at(STEP_S)}, 100% { visibility: hidden; opacity: 0; } }
    ${hop('', 0)}${hop('-back', HOP_S)}`
}

export function renderPicture(trace: Trace, language: Language): string {
  if (trace.panel !== 'logs')
    throw new Error(`${trace.story} has the panel "${trace.panel}", but a picture can only show logs`)
  preferences.language = language
  // A picture has no switch for its theme.
  const themes = tokens.replace(
    /:root\[data-theme='dark'\] (\{[^}]*\})/,
    '@media (prefers-color-scheme: dark) { :root $1 }',
  )
  const style = [themes, drawing, picture, animation(trace.steps.length)]
    .join('')
    .replace(/\/\*[^]*?\*\//g, '')
    .replace(/\s+/g, ' ')
  const markup = render(Picture, { props: { recording: new Recording(trace) } }).body.replace(/<!--.*?-->/g, '')
  return `${markup.replace('<svg ', `<svg lang="${language}" `).replace('</desc>', `</desc><style>${style}</style>`).replaceAll('<g class="step', '\n$&')}\n`
}
