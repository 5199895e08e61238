// The state that a person has seen, as the condition of a write. `subjects.ts` describes each kind of object.

import { type Condition, problemOf, RequestError } from '../api/client'
import type { Typed } from './compare_contents'

export interface Fact {
  label: string
  value: string
  /** Present if `value` is the content of this config. It is then compared, with its secrets masked. */
  config?: Typed
}

export interface Subject<State> {
  name: () => string
  /** Reads the present state. `undefined` if the object does not exist. */
  read: () => Promise<State | undefined>
  /** Value for `If-Match`. `undefined` if the object that the route names does not exist. */
  version: (state: State) => string | number | undefined
  facts: (state: State) => Fact[]
  /** Whether the object exists only through its contents, so that it can still be created. */
  isImplicit?: (state: State) => boolean
}

interface Difference {
  name: string
  /** Each is absent if the object does not exist at that time. */
  before?: Fact[]
  now?: Fact[]
  /** Content that would replace the one that exists. */
  replacement?: string
  /** Whether an earlier, unconfirmed attempt of this user can be the cause. */
  isRepeat: boolean
  /** Makes the new state the condition of the next attempt. Absent if there is no way to go on. */
  accept?: () => void
}

interface Row {
  label: string
  config?: Typed
  /** Absent if the row only describes the object that exists. */
  from?: string
  to: string
}

/** The facts that have changed, or those of the object that a creation would replace. */
export function rowsOf({ before, now, replacement }: Difference): Row[] {
  if (!now) return []
  if (replacement !== undefined) {
    const rows = now.map(({ label, value, config }) =>
      config ? { label, config, from: value, to: replacement } : { label, to: value },
    )
    return rows.filter(({ config, to }) => config || to)
  }
  if (!before) return []
  const valueIn = (facts: Fact[], label: string) => facts.find((fact) => fact.label === label)?.value ?? ''
  const all = new Map([...before, ...now].map((fact) => [fact.label, fact]))
  const rows = [...all.values()].map(({ label, config }) => ({
    label,
    config,
    from: valueIn(before, label),
    to: valueIn(now, label),
  }))
  return rows.filter(({ from, to }) => from !== to)
}

export class Conflict extends RequestError {
  /** `describe` uses the present language. */
  constructor(readonly describe: () => Difference) {
    super({ status: 412, code: 'conflict', what: describe().name, where: '', why: '', next: '' })
  }
}

/** Create it when a form opens. It does not follow later reads: only the user can accept another state. */
export class Seen<State> {
  constructor(
    readonly subject: Subject<State>,
    /** Absent for a creation. */
    public state?: State,
    /** For a creation that may replace an existing config or gray version: the new content. */
    readonly replacement?: string,
  ) {}

  get condition(): Condition {
    const version = this.state === undefined ? undefined : this.subject.version(this.state)
    const explain = async (isRepeat: boolean) => this.#conflict(await this.subject.read(), isRepeat)
    const object = this.subject.name()
    if (version !== undefined) return { version, object, explain }
    return { isNew: true, object, explain, check: () => this.checkIsNew() }
  }

  /** Reports a taken name. `write` does so too, but only after the user has written a text or a note for it. */
  async checkIsNew() {
    if (this.state !== undefined) return
    // No object has an invalid name. A user may be allowed to create an object, but not to read it.
    const now = await this.subject.read().catch((error) => {
      if (![400, 403].includes(problemOf(error).status)) throw error
      return undefined
    })
    if (now !== undefined && !this.subject.isImplicit?.(now)) throw this.#conflict(now, false)
  }

  isGone = async () => (await this.subject.read()) === undefined

  /** Whether the object exists with these values. Fields without a value are not compared. */
  async has(fields: Partial<State>): Promise<boolean> {
    const now = await this.subject.read()
    const names = Object.keys(fields) as (keyof State)[]
    return now !== undefined && names.every((name) => fields[name] === undefined || now?.[name] === fields[name])
  }

  #conflict(now: State | undefined, isRepeat: boolean): Conflict {
    const { subject, state, replacement } = this
    const facts = (state?: State) => (state === undefined ? undefined : subject.facts(state))
    const mayGoOn = replacement !== undefined || (state !== undefined && now !== undefined)
    const accept = mayGoOn ? () => (this.state = now) : undefined
    return new Conflict(() => ({
      name: subject.name(),
      before: facts(state),
      now: facts(now),
      replacement,
      isRepeat,
      accept,
    }))
  }
}

/** The fields that the user has edited. A write sends only those, so that it keeps the changes of others. */
export function editedFields<Fields extends object>(opened: NoInfer<Fields>, typed: Fields): Partial<Fields> {
  const edited = Object.entries(typed).filter(([name, value]) => opened[name as keyof Fields] !== value)
  return Object.fromEntries(edited) as Partial<Fields>
}
