/*
 * The build script includes this file in Lua's lapi.c, where lua_pushcclosure uses it for functions without upvalues.
 *
 * Under a memory limit, mlua pushes two such functions for each string that it creates and each field that it sets.
 * Lua 5.1 allocates a closure every time. Here each function has one closure, which the registry keeps under the
 * function's address. These closures could differ only in their environment, which no loaded library uses.
 */

static void pushsharedclosure (lua_State *L, lua_CFunction fn) {
  Table *closures = hvalue(registry(L));
  TValue key, *slot;
  setpvalue(&key, cast(void *, fn));
  slot = luaH_set(L, closures, &key);
  if (ttisnil(slot)) {
    Closure *cl = luaF_newCclosure(L, 0, getcurrenv(L));  /* never collects, so the slot stays valid */
    cl->c.f = fn;
    setclvalue(L, slot, cl);
    luaC_barriert(L, closures, slot);
  }
  setobj2s(L, L->top, slot);
  api_incr_top(L);
}

