/*
 * The build script includes this file in Lua's lapi.c. Only src/vm.rs calls these functions.
 */

/* Like lua_cpcall, but f works on the caller's stack frame. So it needs no closure and no call, and costs one setjmp. */
LUA_API int lua_protect (lua_State *L, Pfunc f, void *ud) {
  return luaD_pcall(L, f, ud, savestack(L, L->top), 0);
}

/* Like lua_checkstack, but only the memory limit bounds the frame. It raises an error at that limit. */
LUA_API void lua_reserve (lua_State *L, int slots) {
  luaD_checkstack(L, slots);
  if (L->ci->top < L->top + slots)
    L->ci->top = L->top + slots;
}

