/*
 * The build script includes this file in Lua's ltable.c, and calls checkcollisions before a table is resized.
 *
 * A resize compares each key with all earlier keys that have the same main position, and no hook can interrupt it.
 * Keys that are chosen to collide at the new size make that quadratic. So count the comparisons first, in a scratch
 * vector of that size, and fail before the table changes.
 */

#define MAXCOLLISIONS (1 << 25) /* pairs of keys; 8192 keys with one hash */
#define SAFEHSIZE (1 << 13)     /* so few keys cannot have more pairs */

static void checkcollisions (lua_State *L, const Table *t, int nhsize) {
  Table scratch;
  int i, pairs = 0;
  if (nhsize <= SAFEHSIZE) return;
  setnodevector(L, &scratch, nhsize);
  for (i = 0; i < sizenode(&scratch); i++)
    setbvalue(gval(gnode(&scratch, i)), 0);  /* number of keys there */
  for (i = 0; i < sizenode(t) && pairs <= MAXCOLLISIONS; i++) {
    Node *n = gnode(t, i);
    if (!ttisnil(gval(n)))
      pairs += gval(mainposition(&scratch, key2tval(n)))->value.b++;
  }
  luaM_freearray(L, scratch.node, sizenode(&scratch), Node);
  if (pairs > MAXCOLLISIONS)
    luaG_runerror(L, "table has too many keys with the same hash");
}
