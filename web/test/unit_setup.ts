// What modules read from the browser when they are loaded.

import { vi } from 'vitest'

const storage = { getItem: () => null, setItem: () => {}, removeItem: () => {} }

vi.stubGlobal('localStorage', storage)
vi.stubGlobal('sessionStorage', storage)
vi.stubGlobal('navigator', { language: 'en' })
vi.stubGlobal('matchMedia', () => ({ matches: false }))
vi.stubGlobal('location', new URL('http://127.0.0.1:8848/#/'))
vi.stubGlobal('addEventListener', () => {})
