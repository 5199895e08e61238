// The recommended rules of ESLint, TypeScript and Svelte.
//
// `eslint-suppressions.json` counts the findings in files that are older than this check. Never add to it.

import js from '@eslint/js'
import svelte from 'eslint-plugin-svelte'
import { defineConfig, globalIgnores } from 'eslint/config'
import ts from 'typescript-eslint'

export default defineConfig(
  globalIgnores(['dist', 'src/api/schemas.ts']),
  js.configs.recommended,
  ts.configs.recommended,
  svelte.configs.recommended,
  { files: ['**/*.svelte', '**/*.svelte.ts'], languageOptions: { parserOptions: { parser: ts.parser } } },
  // The type checker knows the globals of each environment.
  { rules: { 'no-undef': 'off' } },
)
