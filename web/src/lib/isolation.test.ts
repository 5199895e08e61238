import { expect, test } from 'vitest'
import { brokenLinks, isolatedFrom } from './isolation'

const raft = { term: 1, leader: null, commit_index: 1, applied_index: 1, voters: ['n1', 'n2', 'n3'] }

test('a node without a majority names the voters that it cannot reach', () => {
  expect(isolatedFrom({ raft, unreachable: ['n3', 'n2'] })).toEqual(['n2', 'n3'])
})

test('an election among a majority is no isolation', () => {
  expect(isolatedFrom({ raft, unreachable: ['n3'] })).toEqual([])
})

const members = (...broken: string[][]) =>
  broken.map((broken_links, at) => ({ node: `n${at + 1}`, state: 'alive' as const, broken_links }))

test('a broken link is named once', () => {
  expect(brokenLinks(members(['n3'], [], ['n1']))).toEqual([['n1', 'n3']])
})

test('a node without any link is cut off, and has no broken links', () => {
  expect(brokenLinks(members(['n3'], ['n3'], ['n1', 'n2']))).toEqual([])
})
