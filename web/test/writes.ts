// Each kind of write of the console, for `writes.test.ts`. Every test makes its own objects, under a new name.

import { PASSWORD } from './cluster'
import type { Place } from './subjects'
import { LASTING } from './team'

/** A call of the API: `PUT users/ann`, with its body. `*` stands for the test's name, here and in all other texts. */
export type Call = [line: string, body?: unknown]

export interface Write {
  before?: Call[]
  place: Place
  /** Text for the editor, which then leads to the form with this button. */
  draft?: [text: string, button: string]
  fields?: Record<string, string>
  button: string
  /** Route that shows the result, and what it returns after the write. A number is the status of an error. */
  result: [route: string, expected: object | number]
  /** What the page says about a repeat, if it cannot find out that the first attempt has succeeded. */
  repeated?: string
  colleague?: {
    calls: Call[]
    /** What the conflict shows. Absent if both writes take effect. */
    shown?: string[]
    /** Result during the conflict, for an object that also changes by itself. */
    kept?: object
    /** Button that goes on. Absent if there is none. */
    anyway?: string
    /** Result at the end, if it differs from the one without a colleague. */
    result?: object
  }
}

const CONFIG = '/config/DEFAULT_GROUP/*'
const config: Call = ['PUT configs/*', 'discount=0']
const gray = (content: string, ip = '127.0.0.1'): Call => ['PUT configs/*/gray/beta', { content, ips: [ip] }]
const rollout = (content: string): Call => [
  'POST configs/*/rollout',
  { content, steps: [10, 100], interval_ms: 600_000 },
]
const user: Call = ['PUT users/*', { password: PASSWORD }]
const role: Call[] = [user, ['PUT roles/*-role/users/*']]
const token = (role: string): Call => ['POST tokens', { name: '*', role }]
const namespace: Call = ['PUT namespaces/*', { name: 'Shop' }]
const described: Call = ['PUT namespaces/*', { description: 'By Bob' }]
const instance: Call = ['POST services/*/instances', { ip: '127.0.0.1', port: 80, metadata: LASTING }]
const INSTANCE = 'services/*/instances/127.0.0.1:80'
const lock = (owner: string): Call => ['PUT locks/*', { owner, ttl_ms: 600_000 }]
const REVOKED = 'The change is stored, but its reply was lost'
const MAYBE = 'Your earlier attempt'

export const WRITES: Record<string, Write> = {
  details: {
    before: [config],
    place: [CONFIG, 'Edit details'],
    fields: { Tags: 'mine' },
    button: 'Save',
    result: ['configs/*', { tags: 'mine' }],
    colleague: {
      calls: [['PUT configs/*?description=Limits', 'discount=5']],
      shown: ['none → Limits', 'by bob', 'discount=5'],
      anyway: 'Save anyway',
      result: { tags: 'mine', description: 'Limits', content: 'discount=5' },
    },
  },
  clone: {
    before: [config],
    place: [CONFIG, 'Clone'],
    fields: { 'Data ID': '*-copy' },
    button: 'Clone',
    result: ['configs/*-copy', { content: 'discount=0' }],
    colleague: {
      calls: [['PUT configs/*-copy', 'discount=5']],
      shown: ['already exists', 'discount=5'],
      anyway: 'Replace',
    },
  },
  'config-delete': {
    before: [config],
    place: [CONFIG, 'Delete'],
    button: 'Delete',
    result: ['configs/*', 404],
    colleague: {
      calls: [gray('discount=90')],
      shown: ['The gray version beta', 'For 127.0.0.1'],
      anyway: 'Delete anyway',
    },
  },
  'gray-create': {
    before: [config],
    place: [CONFIG],
    draft: ['discount=10', 'For some clients'],
    fields: { 'IP addresses': '127.0.0.1' },
    button: 'Publish',
    result: ['configs/*/gray', { items: [{ content: 'discount=10', ips: ['127.0.0.1'] }] }],
    colleague: {
      calls: [gray('discount=90', '127.0.0.2')],
      shown: ['already exists', 'For 127.0.0.2'],
      anyway: 'Replace',
    },
  },
  'gray-publish': {
    before: [config, gray('discount=10')],
    place: [`${CONFIG}?tab=gray`],
    button: 'Publish for all',
    result: ['configs/*', { content: 'discount=10' }],
    colleague: {
      calls: [gray('discount=90')],
      shown: ['by bob', 'discount=90'],
      anyway: 'Publish for all anyway',
      result: { content: 'discount=90' },
    },
  },
  'gray-end': {
    before: [config, gray('discount=10')],
    place: [`${CONFIG}?tab=gray`],
    button: 'End',
    result: ['configs/*/gray', { items: [] }],
    colleague: { calls: [gray('discount=90')], shown: ['discount=90'], anyway: 'End anyway' },
  },
  'rollout-stop': {
    before: [config, rollout('discount=10')],
    place: [CONFIG, 'Roll back'],
    button: 'Roll back',
    result: ['configs/*/rollout', { state: 'stopped' }],
    colleague: {
      calls: [['DELETE configs/*/rollout'], rollout('discount=90')],
      shown: ['→ bob'],
      kept: { state: 'running', started_by: 'bob' },
      anyway: 'Roll back anyway',
    },
  },
  request: {
    before: [namespace, ['PUT configs/*?namespace=*', 'discount=0'], ['PUT namespaces/*/protection']],
    place: [`${CONFIG}?namespace=*`],
    draft: ['discount=10', 'Request review'],
    fields: { 'Note for the reviewer': 'Sale' },
    button: 'Submit request',
    result: ['change-requests?in_namespace=*', { count: 1 }],
  },
  'user-create': {
    place: ['/access', 'New user'],
    fields: { User: '*', Password: `${PASSWORD}-mine` },
    button: 'Create',
    result: ['users?contains=*', { count: 1 }],
    repeated: MAYBE,
    colleague: { calls: [user], shown: ['The user * already exists'] },
  },
  'user-password': {
    before: [user],
    place: ['/access', '*', 'Set password'],
    fields: { 'New password': `${PASSWORD}-mine` },
    button: 'Save',
    result: ['users?contains=*', { count: 1 }],
    repeated: MAYBE,
    colleague: { calls: [['DELETE users/*']], shown: ['The user * no longer exists'], result: { count: 0 } },
  },
  'user-delete': {
    before: [user],
    place: ['/access', '*', 'Delete'],
    button: 'Delete',
    result: ['users?contains=*', { count: 0 }],
    repeated: REVOKED,
    colleague: { calls: [['PUT roles/*-role/users/*']], shown: ['none → *-role'], anyway: 'Delete anyway' },
  },
  'role-grant': {
    before: [user],
    place: ['/access', '*', 'Give a role'],
    fields: { Role: '*-mine' },
    button: 'Save',
    result: ['users?contains=*', { items: [{ roles: ['*-mine'] }] }],
    colleague: { calls: [['PUT roles/*-role/users/*']], result: { items: [{ roles: ['*-mine', '*-role'] }] } },
  },
  'role-delete': {
    before: role,
    place: ['/access?role=*-role', 'Delete'],
    button: 'Delete',
    result: ['roles?contains=*', { count: 0 }],
    repeated: REVOKED,
    colleague: { calls: [['PUT roles/*-role/users/bob']], shown: ['bob'], anyway: 'Delete anyway' },
  },
  'token-create': {
    place: ['/access', 'New token'],
    fields: { Name: '*', Role: 'mine' },
    button: 'Create',
    result: ['tokens?contains=*', { items: [{ role: 'mine' }] }],
    repeated: 'revoke it and create it again',
    colleague: {
      calls: [token('other')],
      shown: ['The token * already exists'],
      result: { items: [{ role: 'other' }] },
    },
  },
  'token-revoke': {
    before: [token('mine')],
    place: ['/access', '*', 'Revoke'],
    button: 'Revoke',
    result: ['tokens?contains=*', { count: 0 }],
    repeated: REVOKED,
    colleague: { calls: [['DELETE tokens/*'], token('other')], shown: ['mine → other'], anyway: 'Revoke anyway' },
  },
  'namespace-create': {
    place: ['/access', 'New namespace'],
    fields: { ID: '*', Name: 'Mine' },
    button: 'Create',
    result: ['namespaces/*', { name: 'Mine' }],
    colleague: { calls: [namespace], shown: ['The namespace * already exists'], result: { name: 'Shop' } },
  },
  'namespace-edit': {
    before: [namespace],
    place: ['/access', '*', 'Edit'],
    fields: { Name: 'Mine' },
    button: 'Save',
    result: ['namespaces/*', { name: 'Mine' }],
    colleague: {
      calls: [described],
      shown: ['By Bob'],
      anyway: 'Save anyway',
      result: { name: 'Mine', description: 'By Bob' },
    },
  },
  'namespace-floor': {
    before: [namespace],
    place: ['/access', '*', 'Consistency'],
    fields: { Consistency: 'linearizable' },
    button: 'Save',
    result: ['namespaces/*', { consistency: 'linearizable' }],
    colleague: { calls: [described], shown: ['By Bob'], anyway: 'Save anyway' },
  },
  'namespace-protect': {
    before: [namespace],
    place: ['/access', '*', 'Protect'],
    button: 'Protect',
    result: ['namespaces/*', { protected: true }],
    colleague: { calls: [described], shown: ['By Bob'], anyway: 'Protect anyway' },
  },
  'namespace-delete': {
    before: [namespace],
    place: ['/access', '*', 'Delete'],
    button: 'Delete',
    result: ['namespaces/*', 404],
    colleague: { calls: [described], shown: ['By Bob'], anyway: 'Delete anyway' },
  },
  'service-create': {
    place: ['/services', 'New service'],
    fields: { Service: '*' },
    button: 'Create',
    result: ['services/*', { name: '*' }],
    colleague: { calls: [['PUT services/*']], shown: ['The service * already exists'] },
  },
  'service-delete': {
    before: [['PUT services/*']],
    place: ['/service/DEFAULT_GROUP/*', 'Delete'],
    button: 'Delete',
    result: ['services/*', 404],
    colleague: { calls: [['PUT services/*', { protect_threshold: 0.5 }]], shown: ['0 → 0.5'], anyway: 'Delete anyway' },
  },
  'instance-edit': {
    before: [instance],
    place: ['/service/DEFAULT_GROUP/*', '127.0.0.1:80', 'Weight and metadata'],
    fields: { Metadata: [...Object.entries(LASTING).map((pair) => pair.join('=')), 'mine=1'].join('\n') },
    button: 'Save',
    result: [INSTANCE, { metadata: { mine: '1' } }],
    colleague: {
      calls: [[`PATCH ${INSTANCE}`, { weight: 3, metadata: { other: '2' } }]],
      result: { weight: 3, metadata: { mine: '1', other: '2' } },
    },
  },
  'instance-deregister': {
    before: [instance],
    place: ['/service/DEFAULT_GROUP/*', '127.0.0.1:80', 'Deregister'],
    button: 'Deregister',
    result: [INSTANCE, 404],
  },
  'cache-edit': {
    before: [['PUT cache/keys/*', { value: 'stock=1' }]],
    place: ['/cache?pattern=*', '*', 'Edit value'],
    fields: { Value: 'stock=2' },
    button: 'Save',
    result: ['cache/keys/*', { value: 'stock=2' }],
    colleague: {
      calls: [['PUT cache/keys/*', { value: 'stock=0' }]],
      shown: ['stock=1 → stock=0'],
      anyway: 'Save anyway',
    },
  },
  'lock-release': {
    before: [lock('first')],
    place: ['/locks', '*', 'Release'],
    button: 'Release',
    result: ['locks/*', 404],
    colleague: {
      calls: [['DELETE locks/*?force=true'], lock('second')],
      shown: ['first → second'],
      anyway: 'Release anyway',
    },
  },
}
