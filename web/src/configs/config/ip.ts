/** Whether a text is an IP address. The parser of URLs also takes host names, and completes forms such as `10.1`. */
export function isIp(text: string): boolean {
  if (text.includes(':')) return /^[\da-f:.]+$/i.test(text) && URL.canParse(`http://[${text}]`)
  return /^[\d.]+\d$/.test(text) && URL.canParse(`http://${text}`) && new URL(`http://${text}`).hostname === text
}
