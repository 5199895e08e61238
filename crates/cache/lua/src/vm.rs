//! A safe interface to Lua's C API. This is the only module of Trine with `unsafe`.
//!
//! Its blocks rely on four rules.
//!
//! 1. **Handles.** A [`Text`], [`Table`] or [`Function`] names a slot in the current frame of
//!    Lua's stack, which keeps the value from the collector. No slot with a handle is overwritten.
//!    Only the end of a [`Lua::scope`] frees slots, and the borrow checker keeps the handles of a
//!    scope from all later use of the state. Handles cannot reach another frame or state, because
//!    both begin in a plain `fn`, which captures nothing.
//! 2. **Room.** Every push follows a [`Lua::reserve`], which leaves [`SPARE_SLOTS`] for errors.
//! 3. **Errors.** Lua raises an error, also for a full heap, with `longjmp`. Each call that can do
//!    so runs in [`Lua::protect`] or `lua_pcall`, and becomes a `Result`. Rust raises errors only
//!    in [`raise`], after its destructors have run.
//! 4. **Panics.** C calls Rust only through [`guard`], which catches a panic and ends the script.
//!    The panic continues when C has returned.
//!
//! A script is suspended with all its frames, so a `longjmp` never leaves its stack. If a suspended
//! interpreter is dropped, its stack unwinds with a panic, to which rule 4 applies.
//!
//! No state has the functions of Lua that load compiled code or create finalizers. Beyond that,
//! Lua's own libraries are trusted only as far as `sandbox.lua` passes them on.

use crate::{
    budget::CHECK_STEPS,
    error::{self, Result, ScriptError},
    functions::Host,
};
use mlua_sys::{self as ffi, lua_State};
use std::{
    alloc::{self, Layout},
    any::Any,
    cell::Cell,
    ffi::{CStr, c_char, c_int, c_void},
    marker::PhantomData,
    mem::{self, ManuallyDrop},
    ops::{ControlFlow, Deref},
    panic::{self, AssertUnwindSafe},
    ptr, slice,
};

// SAFETY: these are the signatures in `build/protect.h`.
unsafe extern "C-unwind" {
    fn lua_protect(state: *mut lua_State, body: Protected, data: *mut c_void) -> c_int;
    fn lua_reserve(state: *mut lua_State, slots: c_int);
}

type Protected = unsafe extern "C-unwind" fn(*mut lua_State, *mut c_void);

/// First byte of compiled code. Lua does not verify such code, so it could do anything.
pub(crate) const BINARY_MARK: u8 = 27;
/// The parser reads code in parts of this length, and can be stopped between them. Some code needs
/// quadratic time.
const CODE_PART_BYTES: usize = 512;
/// Index of the value of [`ScriptError::Thrown`] in Lua's registry. It is the registry's last new
/// key, so assigning to it never allocates.
const THROWN: c_int = 1;
const SPARE_SLOTS: c_int = 2;
/// Lua's objects contain nothing wider than doubles and pointers.
const ALIGNMENT: usize = 8;
/// The largest size of a `Layout`.
const BYTES_MAX: usize = isize::MAX as usize - ALIGNMENT;

/// A value of Lua.
#[derive(Clone, Copy, Default)]
pub(crate) enum Value<'l> {
    #[default]
    Nil,
    /// `cjson.null`, the only userdata.
    Null,
    Boolean(bool),
    Number(f64),
    String(Text<'l>),
    Table(Table<'l>),
    Function(Function<'l>),
    Coroutine(Slot<'l>),
}

#[derive(Clone, Copy)]
pub(crate) struct Slot<'l>(c_int, PhantomData<&'l ()>);

#[derive(Clone, Copy)]
pub(crate) struct Table<'l>(Slot<'l>);

#[derive(Clone, Copy)]
pub(crate) struct Function<'l>(Slot<'l>);

/// A string of Lua.
#[derive(Clone, Copy)]
pub(crate) struct Text<'l>(Slot<'l>, &'l [u8]);

impl<'l> Text<'l> {
    pub fn bytes(self) -> &'l [u8] {
        self.1
    }
}

impl Deref for Text<'_> {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        self.1
    }
}

/// A value, or the bytes of a string that is yet to be created.
#[derive(Clone, Copy)]
pub(crate) enum Item<'l> {
    Value(Value<'l>),
    Bytes(&'l [u8]),
}

/// The results of a [`Native`].
pub(crate) enum Results<'l> {
    One(Value<'l>),
    List(Vec<Value<'l>>),
}

impl<'l> Deref for Results<'l> {
    type Target = [Value<'l>];

    fn deref(&self) -> &Self::Target {
        match self {
            Self::One(value) => slice::from_ref(value),
            Self::List(values) => values,
        }
    }
}

/// A function in Rust that Lua can call.
pub(crate) type Native = for<'l> fn(&mut Lua<'l>) -> Result<Results<'l>>;

/// A function on Lua's call stack.
pub(crate) struct Frame {
    /// Name of its chunk, in full and as error messages show it.
    pub source: String,
    pub short_source: String,
    /// `None` for functions in C or Rust, and for tail calls.
    pub line: Option<u32>,
}

/// The data of a state's allocator, through which each callback finds the host.
struct Shared<'h> {
    host: &'h Host<'h>,
    used_bytes: Cell<usize>,
    bytes_max: Cell<usize>,
    panic: Cell<Option<Box<dyn Any + Send>>>,
}

/// Access to the current frame of a Lua state. Each value that it returns occupies a slot until the
/// frame or scope ends, so loops need a [`Self::scope`].
pub(crate) struct Lua<'l> {
    state: *mut lua_State,
    shared: &'l Shared<'l>,
    /// `None` outside of a [`Native`].
    arguments_len: Option<c_int>,
    /// The last slot that outlives this scope.
    base: c_int,
    /// The last slot that is known to exist, without the spare ones.
    end: Cell<c_int>,
}

/// Creates a state with the libraries `base`, `math`, `string` and `table`, runs `main` in it, and
/// closes it.
pub(crate) fn run<T: 'static, R>(host: &Host<'_>, input: T, main: fn(&mut Lua<'_>, T) -> R) -> R {
    struct Owner(*mut lua_State);

    impl Drop for Owner {
        fn drop(&mut self) {
            // SAFETY: all scopes have ended. Closing runs no finalizers, because there are none.
            unsafe { ffi::lua_close(self.0) }
        }
    }

    unsafe extern "C-unwind" fn open(state: *mut lua_State, _: *mut c_void) {
        // SAFETY: it runs in `lua_protect`, on an empty frame of `LUA_MINSTACK` slots.
        unsafe {
            for library in
                [ffi::luaopen_base, ffi::luaopen_math, ffi::luaopen_string, ffi::luaopen_table]
            {
                ffi::lua_pushcclosure(state, library, 0);
                ffi::lua_call(state, 0, 0);
            }
            for name in [c"dofile", c"load", c"loadfile", c"loadstring", c"newproxy"] {
                ffi::lua_pushnil(state);
                ffi::lua_setfield(state, ffi::LUA_GLOBALSINDEX, name.as_ptr());
            }
            // A failed call creates this message after its protection has ended. That cannot fail
            // while the string exists.
            ffi::lua_pushstring_(state, c"error in error handling".as_ptr());
            ffi::lua_rawseti_(state, ffi::LUA_REGISTRYINDEX, THROWN + 1);
            ffi::lua_pushboolean(state, 0);
            ffi::lua_rawseti_(state, ffi::LUA_REGISTRYINDEX, THROWN);
            ffi::lua_sethook(state, Some(count_steps), ffi::LUA_MASKCOUNT, CHECK_STEPS as c_int);
        }
    }

    let bytes_max = Cell::new(BYTES_MAX);
    let shared = Shared { host, used_bytes: Cell::new(0), bytes_max, panic: Cell::new(None) };
    // SAFETY: `shared` is dropped after the owner, and is changed only through its cells.
    let state = unsafe { ffi::lua_newstate(allocate, (&raw const shared).cast_mut().cast()) };
    assert!(!state.is_null(), "a new state has no memory limit");
    let _owner = Owner(state);
    // SAFETY: the state is valid, and `open` has no destructors.
    let status = unsafe { lua_protect(state, open, ptr::null_mut()) };
    assert_eq!(status, 0, "a new state has no memory limit");
    let end = Cell::new(ffi::LUA_MINSTACK - SPARE_SLOTS);
    let mut lua = Lua { state, shared: &shared, arguments_len: None, base: 0, end };
    main(&mut lua, input)
}

impl Drop for Lua<'_> {
    #[inline]
    fn drop(&mut self) {
        // SAFETY: only slots of this scope are freed. Their handles may live on, but they borrow
        // the outer scope, so no collector runs before they are gone (rule 1).
        unsafe { ffi::lua_settop(self.state, self.base) }
    }
}

/// The stack.
impl<'l> Lua<'l> {
    pub fn host(&self) -> &'l Host<'l> {
        self.shared.host
    }

    /// Begins a scope, whose values are released when it is dropped.
    #[inline]
    pub fn scope(&mut self) -> Lua<'_> {
        Lua { base: self.top(), end: self.end.clone(), ..*self }
    }

    #[inline]
    fn top(&self) -> c_int {
        // SAFETY: it only reads the state.
        unsafe { ffi::lua_gettop(self.state) }
    }

    /// Makes room for more values. Returns the index of the first.
    #[inline]
    fn reserve(&self, slots: usize) -> Result<c_int> {
        let top = self.top();
        if slots as isize > (self.end.get() - top) as isize {
            self.grow(top, slots)?;
        }
        Ok(top + 1)
    }

    #[cold]
    fn grow(&self, top: c_int, slots: usize) -> Result<()> {
        let slots = u16::try_from(slots).expect("no function has that many results");
        let slots = c_int::from(slots) + ffi::LUA_MINSTACK;
        // SAFETY: it pushes nothing, and its error takes a spare slot.
        unsafe { self.protect(|state| lua_reserve(state, slots + SPARE_SLOTS)) }?;
        self.end.set(top + slots);
        Ok(())
    }

    /// Runs `body`, and turns an error of Lua into [`ScriptError::Thrown`].
    ///
    /// # Safety
    /// `body` must not panic, nor create a value with a destructor. Being `Copy`, it captures none.
    #[inline]
    unsafe fn protect<F: Fn(*mut lua_State) + Copy>(&self, mut body: F) -> Result<()> {
        unsafe extern "C-unwind" fn enter<F: Fn(*mut lua_State)>(
            state: *mut lua_State,
            body: *mut c_void,
        ) {
            // SAFETY: the pointer is that of `body`, which outlives this call.
            unsafe { (*body.cast::<F>())(state) }
        }
        // SAFETY: a `longjmp` skips only `enter` and `body`. A failure leaves its value on top.
        unsafe { self.check_status(lua_protect(self.state, enter::<F>, (&raw mut body).cast())) }
    }

    /// # Safety
    /// Unless `status` is zero, an error value without a handle must be on top of the stack.
    #[inline]
    unsafe fn check_status(&self, status: c_int) -> Result<()> {
        if status == 0 {
            return Ok(());
        }
        // SAFETY: it pops that value, and does not allocate (see `THROWN`).
        unsafe { ffi::lua_rawseti_(self.state, ffi::LUA_REGISTRYINDEX, THROWN) };
        Err(ScriptError::Thrown.into())
    }

    /// # Safety
    /// The slot must exist, and stay unchanged while the result is in use.
    #[inline]
    unsafe fn value(&self, index: c_int) -> Value<'l> {
        let slot = Slot(index, PhantomData);
        // SAFETY: each function gets the type that it expects, so none converts or allocates.
        unsafe {
            match ffi::lua_type(self.state, index) {
                ffi::LUA_TNIL => Value::Nil,
                ffi::LUA_TBOOLEAN => Value::Boolean(ffi::lua_toboolean(self.state, index) != 0),
                ffi::LUA_TNUMBER => Value::Number(ffi::lua_tonumber(self.state, index)),
                ffi::LUA_TSTRING => Value::String(self.text_at(index)),
                ffi::LUA_TTABLE => Value::Table(Table(slot)),
                ffi::LUA_TFUNCTION => Value::Function(Function(slot)),
                ffi::LUA_TTHREAD => Value::Coroutine(slot),
                _ => Value::Null,
            }
        }
    }

    /// # Safety
    /// As for [`Self::value`], and the slot must hold a string.
    #[inline]
    unsafe fn text_at(&self, index: c_int) -> Text<'l> {
        let mut len = 0;
        // SAFETY: strings never change or move, and the slot keeps this one alive.
        let bytes = unsafe {
            let start = ffi::lua_tolstring(self.state, index, &raw mut len);
            slice::from_raw_parts(start.cast(), len)
        };
        Text(Slot(index, PhantomData), bytes)
    }

    pub fn arguments_len(&self) -> usize {
        self.arguments_len.unwrap_or(0) as usize
    }

    /// An argument of the running [`Native`], from 1.
    #[inline]
    pub fn argument(&self, number: usize) -> Option<Value<'l>> {
        // SAFETY: the arguments are the first slots of the frame, and outlive all its scopes.
        (1..=self.arguments_len()).contains(&number).then(|| unsafe { self.value(number as c_int) })
    }

    /// Lua's first upvalue is the pointer to the [`Native`], which must stay out of reach.
    fn upvalue_index(&self, offset: u8) -> c_int {
        assert!(self.arguments_len.is_some(), "only a function has upvalues");
        let index = ffi::lua_upvalueindex(c_int::from(offset) + 2);
        // SAFETY: a function is running, so Lua accepts the index of any upvalue.
        assert!(unsafe { ffi::lua_type(self.state, index) } != ffi::LUA_TNONE, "no such upvalue");
        index
    }

    /// A value that [`Self::create_function`] has given to the running [`Native`], from 0.
    pub fn upvalue(&self, offset: u8) -> Result<Value<'l>> {
        let (upvalue, index) = (self.upvalue_index(offset), self.reserve(1)?);
        // SAFETY: the upvalue exists. The handle is that of a copy.
        unsafe {
            ffi::lua_pushvalue(self.state, upvalue);
            Ok(self.value(index))
        }
    }

    pub fn set_upvalue(&self, offset: u8, value: Value<'_>) -> Result<()> {
        self.replace(self.upvalue_index(offset), value)
    }

    /// Assigns to an upvalue or to the globals, which have no handles.
    fn replace(&self, pseudo_index: c_int, value: Value<'_>) -> Result<()> {
        self.reserve(1)?;
        // SAFETY: both callers pass a valid place for this value.
        unsafe {
            push(self.state, value);
            ffi::lua_replace(self.state, pseudo_index);
        }
        Ok(())
    }
}

/// Strings, numbers and tables. Only [`Self::index`] uses metamethods.
impl<'l> Lua<'l> {
    #[inline]
    pub fn create_string(&self, bytes: &[u8]) -> Result<Text<'l>> {
        let index = self.reserve(1)?;
        // SAFETY: the reserved slot receives a string.
        unsafe {
            self.protect(|state| push_item(state, Item::Bytes(bytes)))?;
            Ok(self.text_at(index))
        }
    }

    /// Converts a string or a number to a string, as Lua does.
    #[inline]
    pub fn to_text<'v>(&self, value: Value<'v>) -> Result<Option<Text<'v>>>
    where
        'l: 'v,
    {
        let number = match value {
            Value::String(text) => return Ok(Some(text)),
            Value::Number(number) => number,
            _ => return Ok(None),
        };
        let index = self.reserve(1)?;
        // SAFETY: the conversion leaves a string in the reserved slot, which has no handle yet.
        unsafe {
            self.protect(|state| {
                ffi::lua_pushnumber(state, number);
                ffi::lua_tolstring(state, index, ptr::null_mut());
            })?;
            Ok(Some(self.text_at(index)))
        }
    }

    /// [`Self::to_number`] without counting its steps.
    #[inline]
    pub fn read_number(&self, value: Value<'_>) -> Option<f64> {
        match value {
            Value::Number(number) => Some(number),
            // SAFETY: both functions only read the slot.
            Value::String(Text(Slot(index, _), _)) => unsafe {
                let number = ffi::lua_tonumber(self.state, index);
                (number != 0.0 || ffi::lua_isnumber(self.state, index) != 0).then_some(number)
            },
            _ => None,
        }
    }

    /// The identity of a table, function or coroutine. Null for other values.
    pub fn address(&self, value: Value<'_>) -> *const c_void {
        let (Value::Table(Table(slot)) | Value::Function(Function(slot)) | Value::Coroutine(slot)) =
            value
        else {
            return ptr::null();
        };
        // SAFETY: it only reads the slot.
        unsafe { ffi::lua_topointer(self.state, slot.0) }
    }

    /// Creates a table with room for list elements and for other fields.
    #[inline]
    pub fn create_table(&self, elements: usize, fields: usize) -> Result<Table<'l>> {
        let [elements, fields] = [elements, fields].map(|it| it.try_into().unwrap_or(c_int::MAX));
        let index = self.reserve(1)?;
        // SAFETY: the reserved slot receives a table.
        unsafe { self.protect(|state| ffi::lua_createtable(state, elements, fields)) }?;
        Ok(Table(Slot(index, PhantomData)))
    }

    /// `#table`
    #[inline]
    pub fn len(&self, Table(table): Table<'_>) -> usize {
        // SAFETY: for a table, it only reads.
        unsafe { ffi::lua_objlen(self.state, table.0) }
    }

    #[inline]
    pub fn get<'k>(&self, Table(table): Table<'_>, key: impl Into<Value<'k>>) -> Result<Value<'l>> {
        let (key, index) = (key.into(), self.reserve(1)?);
        // SAFETY: a raw read cannot fail. It replaces the key in the reserved slot by the value.
        unsafe {
            push(self.state, key);
            ffi::lua_rawget_(self.state, table.0);
            Ok(self.value(index))
        }
    }

    /// Like [`Self::get`], with the metamethod `__index`.
    pub fn index(&self, Table(table): Table<'_>, key: Value<'_>) -> Result<Value<'l>> {
        let index = self.reserve(1)?;
        // SAFETY: as in `get`, with protection. A metamethod has a frame of its own.
        unsafe {
            self.protect(|state| {
                push(state, key);
                ffi::lua_gettable_(state, table.0);
            })?;
            Ok(self.value(index))
        }
    }

    /// # Errors
    /// If the key is nil or NaN, or the table cannot grow.
    #[inline]
    pub fn set<'i>(
        &self,
        Table(table): Table<'_>,
        key: impl Into<Item<'i>>,
        value: impl Into<Item<'i>>,
    ) -> Result<()> {
        let (key, value) = (key.into(), value.into());
        self.reserve(2)?;
        // SAFETY: the assignment pops both reserved slots again.
        unsafe {
            self.protect(|state| {
                push_item(state, key);
                push_item(state, value);
                ffi::lua_rawset(state, table.0);
            })
        }
    }

    /// Visits keys and values in the order of `pairs`, each in a scope of its own.
    #[inline]
    pub fn for_each(
        &mut self,
        Table(table): Table<'_>,
        mut visit: impl FnMut(&mut Lua<'_>, Value<'_>, Value<'_>) -> Result<ControlFlow<()>>,
    ) -> Result<()> {
        let lua = &mut self.scope();
        let (index, has_next) = (lua.reserve(2)?, &Cell::new(false));
        // SAFETY: the first reserved slot receives the key before the first.
        unsafe { ffi::lua_pushnil(lua.state) };
        loop {
            // SAFETY: the last key is on top. The next key replaces it, and its value follows.
            unsafe { lua.protect(|state| has_next.set(ffi::lua_next(state, table.0) != 0)) }?;
            if !has_next.get() {
                return Ok(());
            }
            // SAFETY: `visit` accepts any lifetime, so it cannot keep these handles.
            let (key, value) = unsafe { (lua.value(index), lua.value(index + 1)) };
            if visit(&mut ManuallyDrop::new(lua.scope()), key, value)?.is_break() {
                return Ok(());
            }
            // SAFETY: this frees the value and the scope of `visit`, whose handles are gone.
            unsafe { ffi::lua_settop(lua.state, index) };
        }
    }

    #[inline]
    pub fn metatable(&self, Table(table): Table<'_>) -> Result<Option<Table<'l>>> {
        let index = self.reserve(1)?;
        // SAFETY: it cannot fail, and fills the reserved slot if there is a metatable.
        let exists = unsafe { ffi::lua_getmetatable(self.state, table.0) } != 0;
        Ok(exists.then_some(Table(Slot(index, PhantomData))))
    }

    pub fn globals(&self) -> Result<Table<'l>> {
        let index = self.reserve(1)?;
        // SAFETY: the globals are always a table.
        unsafe { ffi::lua_pushvalue(self.state, ffi::LUA_GLOBALSINDEX) };
        Ok(Table(Slot(index, PhantomData)))
    }

    /// Sets the globals of all code that is loaded later.
    pub fn set_globals(&self, globals: Table<'_>) -> Result<()> {
        self.replace(ffi::LUA_GLOBALSINDEX, Value::Table(globals))
    }
}

/// Functions and errors.
impl<'l> Lua<'l> {
    pub fn create_function(&self, native: Native, upvalues: &[Value<'_>]) -> Result<Function<'l>> {
        let count = u8::try_from(1 + upvalues.len()).expect("a function has few upvalues");
        let index = self.reserve(count.into())?;
        // SAFETY: the closure replaces its upvalues, of which `call_native` expects this first one.
        unsafe {
            self.protect(|state| {
                ffi::lua_pushlightuserdata(state, native as *mut c_void);
                for upvalue in upvalues {
                    push(state, *upvalue);
                }
                ffi::lua_pushcclosure(state, call_native, count.into());
            })
        }?;
        Ok(Function(Slot(index, PhantomData)))
    }

    /// Compiles code. The collector rests meanwhile, and the handle keeps the name alive, which the
    /// parser does not (CVE-2025-49844).
    ///
    /// # Panics
    /// If the code begins with [`BINARY_MARK`].
    pub fn load(&self, mut code: &[u8], name: Text<'_>) -> Result<Function<'l>> {
        assert_ne!(code.first(), Some(&BINARY_MARK), "only text is loaded");
        let (rest, index) = ((&raw mut code).cast(), self.reserve(1)?);
        // SAFETY: `rest` is what `read_code` expects, and Lua ends each string with a zero byte.
        // `protect` also keeps the error handlers of scripts from running within the parser.
        let loaded = unsafe {
            ffi::lua_gc(self.state, ffi::LUA_GCSTOP, 0);
            let loaded = self.protect(|state| {
                if ffi::lua_load(state, read_code, rest, name.as_ptr().cast()) != 0 {
                    ffi::lua_error(state);
                }
            });
            ffi::lua_gc(self.state, ffi::LUA_GCRESTART, 0);
            loaded
        };
        self.resume_panic();
        // The parser has then seen only a part of the code.
        self.host().budget.check_abort()?;
        loaded.map(|()| Function(Slot(index, PhantomData)))
    }

    /// The compiled code of a function. Empty for a function in C or Rust.
    pub fn dump(&mut self, function: Function<'_>) -> Result<Vec<u8>> {
        let (lua, mut code) = (self.scope(), Vec::new());
        lua.reserve(1)?;
        // SAFETY: dumping only reads the function on top, and `code` is what `write_code` expects.
        unsafe {
            push(lua.state, Value::Function(function));
            ffi::lua_dump_(lua.state, write_code, (&raw mut code).cast());
        }
        Ok(code)
    }

    /// Sets the globals of one function.
    pub fn set_environment(&self, Function(function): Function<'_>, to: Table<'_>) -> Result<()> {
        self.reserve(1)?;
        // SAFETY: it cannot fail, and pops the table again.
        unsafe {
            push(self.state, Value::Table(to));
            ffi::lua_setfenv(self.state, function.0);
        }
        Ok(())
    }

    /// Calls a function, and returns its first result.
    #[inline]
    pub fn call(&self, function: Function<'_>, arguments: &[Value<'_>]) -> Result<Value<'l>> {
        let index = self.reserve(1 + arguments.len())?;
        // SAFETY: the call replaces the function and its arguments by one result, or by the error.
        let called = unsafe {
            push(self.state, Value::Function(function));
            for argument in arguments {
                push(self.state, *argument);
            }
            let status = ffi::lua_pcall(self.state, arguments.len() as c_int, 1, 0);
            self.check_status(status).map(|()| self.value(index))
        };
        self.resume_panic();
        called
    }

    #[inline]
    fn resume_panic(&self) {
        if let Some(payload) = self.shared.panic.take() {
            panic::resume_unwind(payload);
        }
    }

    /// Makes `value` the value of [`ScriptError::Thrown`].
    pub fn set_thrown(&self, value: Value<'_>) {
        // SAFETY: the value passes through a spare slot, and nothing allocates (see `THROWN`).
        unsafe {
            push(self.state, value);
            ffi::lua_rawseti_(self.state, ffi::LUA_REGISTRYINDEX, THROWN);
        }
    }

    /// Removes and returns the value of the last [`ScriptError::Thrown`].
    pub fn take_thrown(&self) -> Result<Value<'l>> {
        let index = self.reserve(1)?;
        // SAFETY: there is a reserved slot and a spare one.
        unsafe {
            push_thrown(self.state);
            Ok(self.value(index))
        }
    }

    /// The function at a level of the call stack. Level 0 is the running [`Native`].
    pub fn frame(&self, level: u16) -> Option<Frame> {
        let info = self.inspect(level, c"Sl")?;
        // SAFETY: `S` has set both to C strings. The active function keeps its source alive.
        let [source, short_source] =
            [info.source, info.short_src.as_ptr()].map(|text| unsafe { copy_text(text) });
        Some(Frame { source, short_source, line: info.currentline.try_into().ok() })
    }

    /// The name by which the script has called the running [`Native`], and whether as a method.
    pub fn called_name(&self) -> Option<(String, bool)> {
        let info = self.inspect(0, c"n").filter(|info| !info.name.is_null())?;
        // SAFETY: with a name, `n` has set both to C strings, which the active caller keeps alive.
        let [name, kind] = [info.name, info.namewhat].map(|text| unsafe { copy_text(text) });
        Some((name, kind == "method"))
    }

    fn inspect(&self, level: u16, options: &CStr) -> Option<ffi::lua_Debug> {
        // SAFETY: zeros are valid for all fields. The options `S`, `l` and `n` only read the state.
        unsafe {
            let mut info = mem::zeroed();
            let exists = ffi::lua_getstack(self.state, level.into(), &raw mut info) != 0
                && ffi::lua_getinfo(self.state, options.as_ptr(), &raw mut info) != 0;
            exists.then_some(info)
        }
    }
}

/// Memory.
impl Lua<'_> {
    pub fn used_memory(&self) -> usize {
        self.shared.used_bytes.get()
    }

    pub fn set_memory_limit(&self, bytes: usize) {
        self.shared.bytes_max.set(bytes.min(BYTES_MAX));
    }

    pub fn collect_garbage(&self) -> Result<()> {
        self.collect(ffi::LUA_GCCOLLECT).map(drop)
    }

    /// Runs a step of the collector. Returns whether it has ended a cycle.
    pub fn step_collector(&self) -> Result<bool> {
        self.collect(ffi::LUA_GCSTEP)
    }

    fn collect(&self, action: c_int) -> Result<bool> {
        let result = &Cell::new(0);
        // SAFETY: all values with handles are on the stack. The collector itself can allocate.
        unsafe { self.protect(|state| result.set(ffi::lua_gc(state, action, 0))) }?;
        Ok(result.get() != 0)
    }
}

/// Pushes a value. It cannot fail.
///
/// # Safety
/// There must be a free slot, and a handle must belong to the current frame (rules 1 and 2).
#[inline]
unsafe fn push(state: *mut lua_State, value: Value<'_>) {
    // SAFETY: as required of the caller.
    unsafe {
        match value {
            Value::Nil => ffi::lua_pushnil(state),
            Value::Null => ffi::lua_pushlightuserdata(state, ptr::null_mut()),
            Value::Boolean(value) => ffi::lua_pushboolean(state, value.into()),
            Value::Number(number) => ffi::lua_pushnumber(state, number),
            Value::String(Text(slot, _))
            | Value::Table(Table(slot))
            | Value::Function(Function(slot))
            | Value::Coroutine(slot) => ffi::lua_pushvalue(state, slot.0),
        }
    }
}

/// # Safety
/// As for [`push`], and only within [`Lua::protect`].
#[inline]
unsafe fn push_item(state: *mut lua_State, item: Item<'_>) {
    // SAFETY: as required of the caller. Lua copies the bytes.
    unsafe {
        match item {
            Item::Value(value) => push(state, value),
            Item::Bytes(bytes) => ffi::lua_pushlstring_(state, bytes.as_ptr().cast(), bytes.len()),
        }
    }
}

/// Moves the thrown value from the registry to the stack.
///
/// # Safety
/// There must be two free slots.
unsafe fn push_thrown(state: *mut lua_State) {
    // SAFETY: as required of the caller. Nothing allocates (see `THROWN`).
    unsafe {
        ffi::lua_rawgeti_(state, ffi::LUA_REGISTRYINDEX, THROWN);
        ffi::lua_pushboolean(state, 0);
        ffi::lua_rawseti_(state, ffi::LUA_REGISTRYINDEX, THROWN);
    }
}

/// # Safety
/// `text` must point to a C string.
unsafe fn copy_text(text: *const c_char) -> String {
    // SAFETY: as required of the caller.
    error::text(unsafe { CStr::from_ptr(text) }.to_bytes())
}

/// Runs Rust code for a callback of Lua. After a panic, it ends the script and returns `None`.
///
/// # Safety
/// The state must be one of [`run`], or a coroutine in it.
#[inline]
unsafe fn guard<R>(
    state: *mut lua_State,
    body: impl for<'s> FnOnce(&'s Shared<'s>) -> Option<R>,
) -> Option<R> {
    let mut data = ptr::null_mut();
    // SAFETY: `run` has passed its `Shared`, which outlives the state. The lifetime in its type
    // only gets shorter, which `Lua::scope` proves to be allowed.
    let shared = unsafe {
        ffi::lua_getallocf(state, &raw mut data);
        &*data.cast::<Shared<'_>>()
    };
    panic::catch_unwind(AssertUnwindSafe(|| body(shared))).unwrap_or_else(|payload| {
        shared.panic.set(Some(payload));
        shared.host.budget.abort(String::new());
        None
    })
}

/// Raises the thrown value as an error of Lua.
///
/// # Safety
/// Lua must have called the caller, which must hold no value with a destructor. There must be two
/// free slots.
unsafe fn raise(state: *mut lua_State) -> ! {
    // SAFETY: as required of the caller.
    unsafe {
        push_thrown(state);
        ffi::lua_error(state)
    }
}

/// The C function behind every [`Native`].
unsafe extern "C-unwind" fn call_native(state: *mut lua_State) -> c_int {
    // SAFETY: only `create_function` uses this function, with a `Native` as the first upvalue.
    // Lua provides `LUA_MINSTACK` slots behind the arguments. `guard` has dropped everything before
    // `raise` jumps.
    unsafe {
        let count = guard(state, |shared| {
            let native = ffi::lua_touserdata(state, ffi::lua_upvalueindex(1));
            let native = mem::transmute::<*mut c_void, Native>(native);
            let base = ffi::lua_gettop(state);
            let end = Cell::new(base + ffi::LUA_MINSTACK - SPARE_SLOTS);
            // Lua frees the frame itself, once it has taken the results.
            let mut lua =
                ManuallyDrop::new(Lua { state, shared, arguments_len: Some(base), base, end });
            let count = native(&mut lua).and_then(|results| {
                let values = &*results;
                lua.reserve(values.len())?;
                for value in values {
                    push(state, *value);
                }
                Ok(values.len() as c_int)
            });
            count.map_err(|error| error::throw(&lua, *error)).ok()
        });
        match count {
            Some(count) => count,
            None => raise(state),
        }
    }
}

/// The hook that Lua calls after [`CHECK_STEPS`] instructions. It has no frame of its own, so it
/// must not use [`Lua`]. The raised value does not matter, because the script must end.
unsafe extern "C-unwind" fn count_steps(state: *mut lua_State, _: *mut ffi::lua_Debug) {
    // SAFETY: a hook may raise an error, and has `LUA_MINSTACK` free slots.
    unsafe {
        if guard(state, |shared| shared.host.budget.check().ok()).is_none() {
            raise(state);
        }
    }
}

/// Gives the parser the next part of the code, or none if the script must end.
unsafe extern "C-unwind" fn read_code(
    state: *mut lua_State,
    rest: *mut c_void,
    len: *mut usize,
) -> *const c_char {
    // SAFETY: `rest` points to the slice in `Lua::load`, and `len` to a variable of the parser.
    unsafe {
        let part = guard(state, |shared| {
            shared.host.budget.check().ok()?;
            let rest = &mut *rest.cast::<&[u8]>();
            rest.split_off(..rest.len().min(CODE_PART_BYTES))
        });
        let part = part.unwrap_or_default();
        *len = part.len();
        part.as_ptr().cast()
    }
}

/// Appends a part of a dump. Returns zero on success.
unsafe extern "C-unwind" fn write_code(
    state: *mut lua_State,
    part: *const c_void,
    len: usize,
    code: *mut c_void,
) -> c_int {
    // SAFETY: `code` points to the vector in `Lua::dump`. Only an empty part can be null.
    unsafe {
        let written = guard(state, |_| {
            if len > 0 {
                (*code.cast::<Vec<u8>>())
                    .extend_from_slice(slice::from_raw_parts(part.cast(), len));
            }
            Some(())
        });
        written.is_none().into()
    }
}

/// Lua's allocator. It rejects only growth beyond the limit, because Lua relies on shrinking.
unsafe extern "C" fn allocate(
    shared: *mut c_void,
    block: *mut c_void,
    old_size: usize,
    size: usize,
) -> *mut c_void {
    // SAFETY: `shared` is that of `run`. Lua passes the size with which it has got a block, and
    // zero exactly for a null pointer. The limit keeps each size valid for a `Layout`.
    unsafe {
        let shared = &*shared.cast::<Shared<'_>>();
        let used_bytes = (shared.used_bytes.get() - old_size).saturating_add(size);
        if size > old_size && used_bytes > shared.bytes_max.get() {
            return ptr::null_mut();
        }
        shared.used_bytes.set(used_bytes);
        let layout = |size| Layout::from_size_align_unchecked(size, ALIGNMENT);
        let block = match (old_size, size) {
            (0, 0) => return ptr::null_mut(),
            (_, 0) => {
                alloc::dealloc(block.cast(), layout(old_size));
                return ptr::null_mut();
            }
            (0, _) => alloc::alloc(layout(size)),
            _ => alloc::realloc(block.cast(), layout(old_size), size),
        };
        if block.is_null() {
            alloc::handle_alloc_error(layout(size));
        }
        block.cast()
    }
}

#[cfg(test)]
pub(crate) mod tests;
