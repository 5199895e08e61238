spring:
  application:
    name: orders
  config:
    # The config starter does not start without an import.
    import: optional:nacos:orders.yaml
  cloud:
    nacos:
      server-addr: ${NACOS_SERVERS:127.0.0.1:8848,127.0.0.1:8858,127.0.0.1:8868}
      username: ${APP_USER:}
      password: ${APP_PASSWORD:}
    loadbalancer:
      cache:
        # The SDK already keeps a current list. This second cache would delay a drain by 35 s.
        enabled: false
