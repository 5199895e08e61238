export const CONFIG_TYPES = ['text', 'yaml', 'properties', 'json', 'xml', 'html', 'toml']

const EXTENSIONS: Record<string, string> = {
  yml: 'yaml',
  yaml: 'yaml',
  properties: 'properties',
  json: 'json',
  xml: 'xml',
  html: 'html',
  toml: 'toml',
}

/** Type of a config by the extension of its data id. */
export const typeOf = (dataId: string) => EXTENSIONS[dataId.split('.').at(-1) ?? ''] ?? 'text'
