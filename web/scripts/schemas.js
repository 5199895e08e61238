// Prints the schemas of the server's OpenAPI document as TypeScript types.
import { readFileSync } from 'node:fs'
import openapiTS, { astToString } from 'openapi-typescript'

const document = JSON.parse(readFileSync(new URL('../../crates/edges/api/openapi.json', import.meta.url), 'utf8'))
// The console needs neither paths nor descriptions. Without them, the file changes only if a type does.
const schemas = { openapi: document.openapi, info: document.info, components: { schemas: document.components.schemas } }
const types = await openapiTS(schemas, {
  rootTypes: true,
  rootTypesNoSchemaPrefix: true,
  defaultNonNullable: false,
  arrayLength: true,
})
console.log('// Generated from crates/edges/api/openapi.json by `npm run types`. Do not edit.')
process.stdout.write(astToString(types, { formatOptions: { removeComments: true } }))
