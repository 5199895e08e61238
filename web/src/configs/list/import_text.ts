// The texts of an import, in the form of `texts.ts`. They load with their page.

import { translator } from '../../lib/translator'

export const { t } = translator({
  'import.title': ['Import configs', '导入配置'],
  'import.why': [
    'The archive of an export from Trine or Nacos is imported into {namespace}.',
    '将 Trine 或 Nacos 导出的压缩包导入到 {namespace}。',
  ],
  'import.file': ['Archive (zip)', '压缩包（zip）'],
  'import.existing': ['If a config exists with another content', '配置已存在且内容不同时'],
  'import.abort': ['Import nothing', '不导入任何配置'],
  'import.skip': ['Skip it', '跳过'],
  'import.overwrite': ['Overwrite it', '覆盖'],
  'import.done': ['{n} {n|config|configs} imported, {unchanged} unchanged', '已导入 {n} 个配置，{unchanged} 个未变'],
  'import.incomplete': ['The import is incomplete', '导入不完整'],
  'import.failed': ['{n} {n|config|configs} could not be imported', '{n} 个配置导入失败'],
  'import.skipped': ['{n} {n|config was|configs were} skipped', '已跳过 {n} 个配置'],
  'import.unrecognized': [
    '{n} {n|file is no config, and was|files are no configs, and were} skipped',
    '{n} 个文件不是配置，已跳过',
  ],
} as const)
