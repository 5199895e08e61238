import { expect, test } from 'vitest'
import { isIp } from './ip'

test('only addresses that a client can have are IP addresses', () => {
  const valid = ['127.0.0.1', '10.255.0.7', '::1', 'FE80::1', '::ffff:10.0.0.1']
  const invalid = ['127.0.0.999', '10.1', '10.0.0.01', '10.0.0.1.', '10.0.0.1:80', '10.0.0.0/8', 'host', '1::2::3', '']
  expect([...valid, ...invalid].filter(isIp)).toEqual(valid)
})
