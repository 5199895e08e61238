import { expect, test } from 'vitest'
import { isolatedFrom } from './isolation'

const raft = { term: 1, leader: null, commit_index: 1, applied_index: 1, voters: ['n1', 'n2', 'n3'] }

test('a node without a majority names the voters that it cannot reach', () => {
  expect(isolatedFrom({ raft, unreachable: ['n3', 'n2'] })).toEqual(['n2', 'n3'])
})

test('an election among a majority is no isolation', () => {
  expect(isolatedFrom({ raft, unreachable: ['n3'] })).toEqual([])
})
