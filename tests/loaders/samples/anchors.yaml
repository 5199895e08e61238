a: &a {b: 1, c: &c 2}
d: &d
  <<: *a
  b: *c
e:
  c: !!str 3
  <<: [*d, *a]
? f
: - - g
  -
h: [
  {i: j}, k: l,
  "m"
]
n: |
  {
  }
