a: |
  x: 1
   # y

b: >- # c
  d
  e

  f
g: "h\t\u00e9\
  i
  j"
k: l
  m
n:
  - |+
    o

  - >1
    p
