import { expect, test } from 'vitest'
import type { Config, ConfigListener, Rollout } from '../api/types'
import { countListeners } from '../configs/config/listeners'
import { isNews, nextPercent } from './rollout'

const rollout = (state: Rollout['state'], percent = 0) =>
  ({ state, percent, steps: [10, 50, 100], changed_at: '2026-01-01T12:00:00.500Z' }) as Rollout

test('next step of a rollout is the next share of clients', () => {
  expect([rollout('pending'), rollout('running', 10), rollout('running', 100)].map(nextPercent)).toEqual([
    10,
    50,
    undefined,
  ])
})

test('end of a rollout is news until the config changes', () => {
  const config = (second: number) => ({ modified_at: `2026-01-01T12:00:0${second}.500Z` }) as Config
  expect([
    isNews(rollout('stopped'), config(0)),
    isNews(rollout('stopped'), config(1)),
    isNews(rollout('running'), config(1)),
  ]).toEqual([true, false, true])
})

test('listener of a rollout does not count as one with the current text', () => {
  const listener = (current: boolean, gray?: string) => ({ current, gray }) as ConfigListener
  const listeners = [
    listener(true),
    listener(true, 'rollout'),
    listener(true, 'beta'),
    listener(false, 'rollout'),
    listener(false),
  ]
  expect(countListeners(listeners)).toEqual({ all: 5, formal: 1, rollout: 1, gray: 1, behind: 2 })
})
