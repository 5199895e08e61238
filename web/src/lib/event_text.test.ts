import { expect, test } from 'vitest'
import { describeEvent } from './event_text'

test('a change by an operator says what changed if it was one value', () => {
  const edited = (values: Record<string, unknown>) =>
    describeEvent({ kind: 'edited', values: values as Record<string, string>, what: '' })
  expect(edited({ enabled: false, weight: null, metadata: false })).toBe('disabled by an operator')
  expect(edited({ enabled: null, weight: '0.5', metadata: false })).toBe('weight set to 0.5 by an operator')
  expect(edited({ enabled: true, weight: '0.5', metadata: true })).toBe('changed by an operator')
  expect(edited({})).toBe('changed by an operator')
})
