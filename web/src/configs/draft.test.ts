import { expect, test, vi } from 'vitest'
import { Draft } from './draft.svelte'

test('draft belongs to its user, namespace, group and config', () => {
  const stored = new Map<string, string>()
  vi.stubGlobal('localStorage', {
    getItem: (key: string) => stored.get(key) ?? null,
    setItem: (key: string, value: string) => stored.set(key, value),
    removeItem: (key: string) => stored.delete(key),
  })
  const state = { text: 'zzz', base: { md5: '', content: '' } }
  new Draft('reader', 'public', 'SHOP', 'a.yaml').set(state)
  expect(new Draft('reader', 'public', 'SHOP', 'a.yaml').current).toEqual(state)
  const others = [
    new Draft('nacos', 'public', 'SHOP', 'a.yaml'),
    new Draft('reader', 'prod', 'SHOP', 'a.yaml'),
    new Draft('reader', 'public', 'TRADE', 'a.yaml'),
    new Draft('reader', 'public', 'SHOP', 'b.yaml'),
  ]
  expect(others.filter(({ current }) => current !== undefined)).toEqual([])
  new Draft('reader', 'public', 'SHOP', 'a.yaml').set(undefined)
  expect(stored.size).toBe(0)
})
