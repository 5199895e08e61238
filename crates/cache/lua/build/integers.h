/*
 * The build script includes this file before Lua's files, for luaV_tostring and luaO_str2d.
 *
 * Scripts mostly convert integers, such as times and counters, for which sprintf and strtod take many times as long as
 * these loops. Both functions return 0 for all other input, and otherwise give the result of the C library.
 */

#define INTEGERDIGITS 14 /* Lua's format is "%.14g" */
#define INTEGEREND 1e14

static inline int writeinteger (char *s, double n) {
  char digits[INTEGERDIGITS];
  int len = 0;
  long long rest;
  if (!(n >= 1 && n < INTEGEREND)) return 0;
  rest = (long long)n;
  if ((double)rest != n) return 0;
  for (; rest > 0; rest /= 10)
    digits[len++] = (char)('0' + rest % 10);
  while (len > 0)
    *s++ = digits[--len];
  *s = '\0';
  return 1;
}

static inline int readinteger (const char *s, double *result) {
  long long n = 0;
  int len;
  for (len = 0; len < INTEGERDIGITS && s[len] >= '0' && s[len] <= '9'; len++)
    n = n * 10 + (s[len] - '0');
  if (len == 0 || s[len] != '\0') return 0;
  *result = (double)n;
  return 1;
}

