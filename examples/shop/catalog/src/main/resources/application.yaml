spring:
  application:
    name: catalog
  config:
    # The config starter does not start without an import.
    import: optional:nacos:catalog.yaml
  cloud:
    nacos:
      server-addr: ${NACOS_SERVERS:127.0.0.1:8848,127.0.0.1:8858,127.0.0.1:8868}
      username: ${APP_USER:}
      password: ${APP_PASSWORD:}
  data:
    redis:
      cluster:
        nodes: ${REDIS_SERVERS:127.0.0.1:6379,127.0.0.1:6389,127.0.0.1:6399}
      username: ${APP_USER:}
      password: ${APP_PASSWORD:}
      # By default, Lettuce waits a minute for a dead node, and does not look for its successor.
      timeout: 1s
      lettuce:
        cluster:
          refresh:
            adaptive: true
            period: 5s
