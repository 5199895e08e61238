import { afterEach, expect, test, vi } from 'vitest'
import { get } from '../../api/client'
import type { CacheKey, CacheMemory } from '../../api/types'
import { mayWriteKeys } from '../../lib/permissions'
import { timeToLive } from '../figures'
import { keyFilter, KeyScan } from './key_scan'
import { addPart } from './memory_sum'
import { decode, encode, show, showForEditing, unescape, utf8 } from './notation'
import { firstPart, readRest } from './requests'

vi.mock('../../api/client', async (original) => ({ ...(await original()), get: vi.fn() }))
afterEach(() => vi.mocked(get).mockReset())

const respond = (...responses: object[]) => responses.forEach((one) => vi.mocked(get).mockResolvedValueOnce(one))

test('only a quoted text with a hex escape stands for other bytes', () => {
  expect([...decode(String.raw`"\xac\xed\x00t\n\"\\"`)]).toEqual([0xac, 0xed, 0, 116, 10, 34, 92])
  for (const literal of ['', '"', '"foo"', String.raw`a\xac`, String.raw`"a\n"`, String.raw`"\\xac"`, '订单'])
    expect(decode(literal)).toEqual(utf8(literal))
})

test('any bytes survive a request and an edit', () => {
  const texts = ['', '\ufeffbom', 'a\r\nb\\r\n', '订单\r', '\0', String.raw`"\xac"`, '"quoted"']
  for (const bytes of [...texts.map(utf8), Uint8Array.from({ length: 256 }, (_, byte) => byte)]) {
    expect(decode(encode(bytes))).toEqual(bytes)
    const { text, isEscaped } = showForEditing(bytes)
    expect(text).not.toContain('\r')
    expect(isEscaped ? unescape(text) : utf8(text)).toEqual(bytes)
  }
})

test('invalid escape is refused', () => {
  expect(['\\', '\\q', '\\x1', '\\xzz'].map(unescape)).toEqual([undefined, undefined, undefined, undefined])
})

test('text with control characters is shown escaped', () => {
  expect([show(utf8('a\n\tb')), show(utf8('a\0'))]).toEqual([
    { text: 'a\n\tb', isEscaped: false },
    { text: 'a\\x00', isEscaped: true },
  ])
})

test('only the star has a meaning in a search', () => {
  expect(['', 'a[1]', 'a[1]?\\*'].map(keyFilter)).toEqual([{}, { contains: 'a[1]' }, { pattern: 'a\\[1\\]\\?\\\\*' }])
})

test('later keys of a scan do not move earlier ones', async () => {
  respond({ keys: ['d', 'c'], next: 7, missing: ['n2'] }, { keys: ['b', 'c', 'a'] })
  const scan = new KeyScan({})
  expect(await scan.read(2)).toMatchObject({ keys: [{ key: 'c' }, { key: 'd' }], isComplete: false })
  const { keys, ...rest } = await scan.read(4)
  expect([keys.map(({ key }) => key).join(''), rest]).toEqual(['cdab', { isComplete: true, missing: ['n2'] }])
})

test('scan that finds nothing stops, and is not called complete', async () => {
  vi.mocked(get).mockResolvedValue({ keys: [], next: 7 })
  expect(await new KeyScan({}).read(1)).toEqual({ keys: [], isComplete: false, missing: [] })
})

test('parts of different versions of a string are not joined', async () => {
  const name = { cache: 'default', db: 0, key: 'k' }
  const first = { type: 'string', etag: 'a', length: 2, value: 'x', next_start: 1 } as CacheKey
  const rest = { ...first, value: '"\\xff"', next_start: undefined }
  respond(rest, { ...rest, etag: 'b' })
  expect([...(await readRest(name, firstPart(first))).bytes]).toEqual([120, 255])
  await expect(readRest(name, firstPart(first))).rejects.toThrow('changed')
})

test('memory adds up by database and prefix, and is incomplete without a store', () => {
  const part = (db: number, more: Partial<CacheMemory> = {}): CacheMemory => ({
    keys: 1,
    bytes: 10,
    largest: [],
    prefixes: [{ prefix: 'a:', db, keys: 1, bytes: 10 }],
    complete: false,
    ...more,
  })
  const sum = addPart(addPart(part(5, { missing: ['n2'] }), part(0)), part(0))
  expect(sum).toMatchObject({ keys: 3, bytes: 30, complete: false })
  expect(sum.prefixes.map(({ db, bytes }) => [db, bytes])).toEqual([
    [0, 20],
    [5, 10],
  ])
  expect(addPart(part(0, { next: '1' }), part(0)).complete).toBe(true)
})

test('time to live keeps its smaller units', () => {
  const almostTwoDays = 2 * 86_400_000 - 1500
  const shown = [timeToLive(almostTwoDays), timeToLive(almostTwoDays, 2), timeToLive(3_600_000), timeToLive(250)]
  expect(shown.map((text) => text.replaceAll('\u00a0', ''))).toEqual(['1d 23h 59min 58s', '1d 23h', '1h', '250ms'])
})

test('grant of one cache allows no change in another', () => {
  const may = (resource: string) => ['queue', 'queue2'].map((cache) => mayWriteKeys({ resource, action: 'rw' }, cache))
  expect([may('cache@queue/*'), may('cache/pay:*')]).toEqual([
    [true, false],
    [true, true],
  ])
})
