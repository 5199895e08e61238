# 商店
db:
  url: jdbc:mysql://db/a?ssl=true # main
  password: 'it''s'

  pool.size: 10
  empty:
routes:
- id: a
  to:
    - Path=/a/**
    - "${b:c}"
- id: b
---
spring.profiles: prod
db: {url: x, on: [1, 'b']}
