server:
  port: 0
spring:
  application:
    name: ${SHOP_NAME}
  config:
    import: nacos:${spring.application.name}.yaml
  cloud:
    nacos:
      server-addr: ${TRINE_ADDR}
      username: ${TRINE_USER:}
      password: ${TRINE_PASSWORD:}
      discovery:
        ip: 127.0.0.1
